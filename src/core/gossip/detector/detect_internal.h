#ifndef KITH_GOSSIP_DETECT_INTERNAL_H
#define KITH_GOSSIP_DETECT_INTERNAL_H
/* The state of the failure detector, for detect.c and for its unit test. */
#include "core/gossip/detector/detect.h"
#include "core/gossip/detector/failure_quorum.h"
#include "core/gossip/detector/local_health.h"
#include "lib/base/timers.h"

/* When this many other observers miss the member too, local health no longer stretches its time-out. */
#define DETECT_CONFIRMED 3

enum detect_timer { TIMER_TICK, TIMER_MEET, TIMER_PROBE, TIMER_WEIGH, TIMER_VERDICT };

struct detect {
    struct core *core;
    struct rings *rings;
    struct probe_state_tree watches;
    struct failure_quorum failure_quorum;
    struct local_health local_health;
    struct timers timers;
    uint64_t nonce;
    struct ulid tried; /* the dead one that was tried last, with this nonce */
    uint64_t tried_nonce;
    uint32_t generation;
    bool entered;
    bool stale;       /* the rings changed: who is a subject is to be found again */
    bool closed;      /* and somebody was taken out of them */
    bool meets;       /* TIMER_MEET is set */
    bool begun;       /* subjects were found once */
    unsigned met;     /* so many have answered for the first time, */
    kith_time met_us; /* the slowest so long after it was asked: with a connection to make */
    size_t suspects;
};

/* Its time-out is at `due_us` from now on. */
void detect_arm(struct detect *d, struct probe_state *w, kith_time due_us);
/* Others miss it as well as this peer does: a time-out that was stretched for this one's local health is not any more,
 * also where they are well again since. */
void detect_hasten(struct detect *d, struct turn *t, struct probe_state *w);

#endif
