#ifndef KITH_CONTROL_WHAT_IF_H
#define KITH_CONTROL_WHAT_IF_H
/*
 * Predicts what would happen to the slots of some hosts if those hosts were lost now, by the real placement rules
 * (choice.h). The coordinators of the services would decide concurrently: each knows its own new placements, but not
 * yet those of the others.
 */
#include "core/control/placement/choice.h"

enum what_if_end {
    WHAT_IF_MOVES, /* to another host */
    WHAT_IF_WAITS, /* for its host, which has its data */
    WHAT_IF_NONE,  /* no other host takes it */
    WHAT_IF_VOTES, /* no majority would be left to let it start */
    WHAT_IF_ENDS,  /* it ran there because every host has one */
};

struct what_if_slot {
    const struct service *service;
    struct slot slot;
    struct ulid from, to; /* `to`: WHAT_IF_MOVES */
    enum what_if_end end;
};

struct what_if {
    struct what_if_slot *slots; /* in `mem`, by service */
    uint32_t count;
    uint32_t ends[WHAT_IF_ENDS + 1]; /* how many end so */
    struct quorum votes;             /* that would be left */
};

/* If all of `lost` were gone for good, at once. */
void what_if_lost(struct place *place, struct context *c, const struct turn *t,
                  const struct ulid *lost, uint32_t lost_n, struct what_if *ret, struct arena *mem);

#endif
