#include "core/control/catalog/slots_due.h"

#include "lib/base/mem.h"

#include <string.h>

#define WORD_BITS 64u

static size_t word_count(uint32_t n)
{
    return ((size_t)n + WORD_BITS - 1) / WORD_BITS;
}

struct slots_due *slots_due_new(void)
{
    struct slots_due *d = mem_alloc(sizeof(*d));

    d->all_due = d->out_of_range = true;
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
    bits[slot / WORD_BITS] |= UINT64_C(1) << slot % WORD_BITS;
}

void slots_due_on_instance(struct slots_due *d, const struct slot *slot)
{
    uint32_t number = slot_number(slot); /* UINT32_MAX for a host slot */

    if (d && number < d->slots_n)
        set_bit(d->changed, number);
}

void slots_due_on_placement(struct slots_due *d, const struct slot *slot)
{
    slots_due_on_instance(d, slot);
    if (d && slot_number(slot) >= d->slots_n)
        d->out_of_range = true;
}

void slots_due_mark_all(struct slots_due *d, bool immediately)
{
    if (!d)
        return;
    d->all_due = d->out_of_range = true;
    if (immediately)
        d->examined_us = 0;
}

void slots_due_resize(struct slots_due *d, uint32_t n)
{
    if (!d->all_due && d->slots_n == n)
        return;
    mem_free(d->changed);
    mem_free(d->waiting);
    d->changed = mem_alloc((word_count(n) + 1) * sizeof(*d->changed));
    d->waiting = mem_alloc((word_count(n) + 1) * sizeof(*d->waiting));
    memset(d->waiting, 0xff, n / WORD_BITS * sizeof(*d->waiting));
    d->waiting[n / WORD_BITS] = (UINT64_C(1) << n % WORD_BITS) - 1;
    d->slots_n = n;
    d->all_due = false;
}

bool slots_due_pop(struct slots_due *d, uint32_t from, bool waiting_too, uint32_t *ret)
{
    for (size_t k = from / WORD_BITS; k < word_count(d->slots_n); k++) {
        uint64_t bits = d->changed[k] | (waiting_too ? d->waiting[k] : 0);

        if (k == from / WORD_BITS)
            bits &= ~UINT64_C(0) << from % WORD_BITS;
        if (!bits)
            continue;
        uint32_t bit = (uint32_t)__builtin_ctzll(bits);

        d->changed[k] &= ~(UINT64_C(1) << bit);
        d->waiting[k] &= ~(UINT64_C(1) << bit);
        *ret = (uint32_t)k * WORD_BITS + bit;
        return true;
    }
    return false;
}

void slots_due_mark_waiting(struct slots_due *d, uint32_t slot)
{
    set_bit(d->waiting, slot);
}

bool slots_due_has_waiting(const struct slots_due *d)
{
    for (size_t k = 0; k < word_count(d->slots_n); k++) {
        if (d->waiting[k])
            return true;
    }
    return false;
}
