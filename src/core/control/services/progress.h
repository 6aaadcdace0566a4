#ifndef KITH_CONTROL_PROGRESS_H
#define KITH_CONTROL_PROGRESS_H
/*
 * How far the instances of a service have converged on its desired state: its specification, the last restart, and the
 * endpoints and addresses that they were started with. It is derived from the rows, so every host gets the same result.
 *
 * A slot is healthy when a healthy instance serves it. Without a check, the instance must have been up for min_up.
 */
#include "core/control/catalog/service_status.h"

#define MIN_UP (5 * KITH_SEC) /* where a specification says nothing */

struct progress {
    uint32_t wanted;  /* slots */
    uint32_t well;    /* of them */
    uint32_t changed; /* of those that are well: what is wanted now is what they run */
    uint32_t lost;    /* slots that no live host has */
    /* The first in order of slots on a live host; NULL: none. */
    const struct instance *next;  /* well and behind */
    const struct instance *sick;  /* placed, and not well */
    const struct instance *tries; /* the same, with the present version and all that it needs */
};

void progress_look(const struct catalog *c, const struct service *s, struct progress *ret);
/* The slots that are well alone, which is most of the time all that is asked. */
uint32_t progress_healthy(const struct catalog *c, const struct service *s);
/* How many of those that are healthy and behind come before this one: 0 for `next`. */
#define PROGRESS_NO_RANK (UINT32_MAX / 2) /* it is not one of them */
uint32_t progress_rank(const struct catalog *c, const struct service *s,
                       const struct ulid *instance);
/* Of several slots only `next` is healthy. */
static inline bool progress_hangs_on_one(const struct progress *p)
{
    return p->wanted > 1 && p->well == 1 && p->next;
}

/* All that is wanted is so, and nothing else of it runs. */
bool progress_settled(const struct catalog *c, const struct service *s, const struct progress *p);

kith_time min_up_us(const struct service_spec *spec);

#endif
