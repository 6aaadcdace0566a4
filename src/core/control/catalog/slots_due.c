#include "core/control/catalog/slots_due.h"

#include "lib/base/mem.h"

#include <string.h>

#define WORD 64u

static size_t word_count(uint32_t n)
{
    return ((size_t)n + WORD - 1) / WORD;
}

struct slots_due *slots_due_new(void)
{
    struct slots_due *d = mem_alloc(sizeof(*d));

    d->all = d->out_of_range = true;
    return d;
}

void slots_due_free(struct slots_due *d)
{
    if (!d)
        return;
    mem_free(d->changed);
    mem_free(d->waiting);
    mem_free(d);
}

static void set_bit(uint64_t *bits, uint32_t slot)
{
    bits[slot / WORD] |= UINT64_C(1) << slot % WORD;
}

void slots_due_row(struct slots_due *d, const struct slot *slot)
{
    uint32_t number = slot_number(slot); /* UINT32_MAX for a host slot */

    if (d && number < d->n)
        set_bit(d->changed, number);
}

void slots_due_placed(struct slots_due *d, const struct slot *slot)
{
    slots_due_row(d, slot);
    if (d && slot_number(slot) >= d->n)
        d->out_of_range = true;
}

void slots_due_all(struct slots_due *d, bool immediately)
{
    if (!d)
        return;
    d->all = d->out_of_range = true;
    if (immediately)
        d->examined_us = 0;
}

void slots_due_resize(struct slots_due *d, uint32_t n)
{
    if (!d->all && d->n == n)
        return;
    mem_free(d->changed);
    mem_free(d->waiting);
    d->changed = mem_alloc((word_count(n) + 1) * sizeof(*d->changed));
    d->waiting = mem_alloc((word_count(n) + 1) * sizeof(*d->waiting));
    memset(d->waiting, 0xff, n / WORD * sizeof(*d->waiting));
    d->waiting[n / WORD] = (UINT64_C(1) << n % WORD) - 1;
    d->n = n;
    d->all = false;
}

bool slots_due_pop(struct slots_due *d, uint32_t from, bool waiting_too, uint32_t *ret)
{
    for (size_t k = from / WORD; k < word_count(d->n); k++) {
        uint64_t bits = d->changed[k] | (waiting_too ? d->waiting[k] : 0);

        if (k == from / WORD)
            bits &= ~UINT64_C(0) << from % WORD;
        if (!bits)
            continue;
        uint32_t bit = (uint32_t)__builtin_ctzll(bits);

        d->changed[k] &= ~(UINT64_C(1) << bit);
        d->waiting[k] &= ~(UINT64_C(1) << bit);
        *ret = (uint32_t)k * WORD + bit;
        return true;
    }
    return false;
}

void slots_due_wait(struct slots_due *d, uint32_t slot)
{
    set_bit(d->waiting, slot);
}

bool slots_due_has_waiting(const struct slots_due *d)
{
    for (size_t k = 0; k < word_count(d->n); k++) {
        if (d->waiting[k])
            return true;
    }
    return false;
}
