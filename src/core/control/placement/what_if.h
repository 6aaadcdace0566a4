#ifndef KITH_CONTROL_WHAT_IF_H
#define KITH_CONTROL_WHAT_IF_H
/*
 * Predicts what would happen to the slots of some hosts if those hosts were lost now, by the real placement rules
 * (host_select.h). The coordinators of the services would decide concurrently: each knows its own new placements, but
 * not yet those of the others.
 */
#include "core/control/placement/host_select.h"

enum what_if_outcome {
    WHAT_IF_MOVES,     /* moves to another host */
    WHAT_IF_WAITS,     /* waits for the host that has its data or owns it */
    WHAT_IF_NO_HOST,   /* no other host can run it */
    WHAT_IF_NO_QUORUM, /* cannot start without a majority of voters */
    WHAT_IF_DROPPED,   /* a per-host slot, which disappears with its host */
};

struct what_if_slot {
    const struct service *service;
    struct slot slot;
    struct ulid from, to; /* `to` is valid for WHAT_IF_MOVES */
    enum what_if_outcome outcome;
};

struct what_if {
    struct what_if_slot *slots; /* allocated in `mem`, grouped by service */
    uint32_t count;
    uint32_t outcomes[WHAT_IF_DROPPED + 1]; /* number of slots per outcome */
    struct quorum votes;                    /* the quorum after the loss */
};

/* Simulates the simultaneous and permanent loss of the `lost` hosts. */
void what_if_simulate_loss(struct scheduler *scheduler, struct context *c, const struct turn *t,
                           const struct ulid *lost, uint32_t lost_n, struct what_if *ret,
                           struct arena *mem);

#endif
