#ifndef KITH_BASE_TIMERS_H
#define KITH_BASE_TIMERS_H
/*
 * Timers in a binary heap, ordered by deadline and then by insertion. A timer cannot be cancelled: it carries a kind, a
 * key and a generation, by which its owner recognises and ignores a stale timer.
 */
#include "lib/base/time.h"
#include "lib/base/ulid.h"

struct timer {
    kith_time at_us;
    uint64_t order;      /* filled by timers_add: ties fire in the order they were set */
    uint32_t kind;       /* the owner's own enumeration */
    uint32_t generation; /* stale if it differs from the owner's current generation */
    struct ulid key;     /* ID of the timer's object, or zero */
};

struct timers { /* valid and empty when zeroed */
    struct timer *items;
    size_t count;
    size_t cap;
    uint64_t order;
};

void timers_deinit(struct timers *t);
void timers_add(struct timers *t, struct timer timer);
kith_time timers_next(const struct timers *t);            /* KITH_NEVER when empty */
const struct timer *timers_first(const struct timers *t); /* NULL when empty */
/* Removes the earliest timer. Returns false if no timer is due. */
bool timers_pop(struct timers *t, kith_time now_us, struct timer *ret);

#endif
