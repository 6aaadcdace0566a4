#include "core/control/catalog/slots_due.h"

#include "lib/base/mem.h"

#include <string.h>

#define WORD 64u

static size_t words(uint32_t n)
{
    return ((size_t)n + WORD - 1) / WORD;
}

struct slots_due *slots_due_new(void)
{
    struct slots_due *d = mem_alloc(sizeof(*d));

    d->all = d->beyond = true;
    return d;
}

void slots_due_free(struct slots_due *d)
{
    if (!d)
        return;
    mem_free(d->changed);
    mem_free(d->waits);
    mem_free(d);
}

static void set(uint64_t *bits, uint32_t slot)
{
    bits[slot / WORD] |= UINT64_C(1) << slot % WORD;
}

void slots_due_row(struct slots_due *d, const struct slot *slot)
{
    uint32_t number = slot_number(slot); /* UINT32_MAX for a host slot */

    if (d && number < d->n)
        set(d->changed, number);
}

void slots_due_placed(struct slots_due *d, const struct slot *slot)
{
    slots_due_row(d, slot);
    if (d && slot_number(slot) >= d->n)
        d->beyond = true;
}

void slots_due_all(struct slots_due *d, bool at_once)
{
    if (!d)
        return;
    d->all = d->beyond = true;
    if (at_once)
        d->looked_us = 0;
}

void slots_due_count(struct slots_due *d, uint32_t n)
{
    if (!d->all && d->n == n)
        return;
    mem_free(d->changed);
    mem_free(d->waits);
    d->changed = mem_alloc((words(n) + 1) * sizeof(*d->changed));
    d->waits = mem_alloc((words(n) + 1) * sizeof(*d->waits));
    memset(d->waits, 0xff, n / WORD * sizeof(*d->waits));
    d->waits[n / WORD] = (UINT64_C(1) << n % WORD) - 1;
    d->n = n;
    d->all = false;
}

bool slots_due_take(struct slots_due *d, uint32_t from, bool waiting_too, uint32_t *ret)
{
    for (size_t k = from / WORD; k < words(d->n); k++) {
        uint64_t bits = d->changed[k] | (waiting_too ? d->waits[k] : 0);

        if (k == from / WORD)
            bits &= ~UINT64_C(0) << from % WORD;
        if (!bits)
            continue;
        uint32_t bit = (uint32_t)__builtin_ctzll(bits);

        d->changed[k] &= ~(UINT64_C(1) << bit);
        d->waits[k] &= ~(UINT64_C(1) << bit);
        *ret = (uint32_t)k * WORD + bit;
        return true;
    }
    return false;
}

void slots_due_wait(struct slots_due *d, uint32_t slot)
{
    set(d->waits, slot);
}

bool slots_due_any_waits(const struct slots_due *d)
{
    for (size_t k = 0; k < words(d->n); k++) {
        if (d->waits[k])
            return true;
    }
    return false;
}
