#ifndef KITH_GOSSIP_DETECT_INTERNAL_H
#define KITH_GOSSIP_DETECT_INTERNAL_H
/* The state of the failure detector, for detect.c and for its unit test. */
#include "core/gossip/detector/detect.h"
#include "core/gossip/detector/failure_quorum.h"
#include "core/gossip/detector/local_health.h"
#include "lib/base/timers.h"

/* When this many other observers suspect the member too, local health no longer extends its timeout. */
#define DETECT_CONFIRM_VOTES 3

enum detect_timer { TIMER_TICK, TIMER_FIRST_PROBE, TIMER_PROBE, TIMER_QUORUM, TIMER_VERDICT };

struct detect {
    struct gossip_ctx *core;
    struct rings *rings;
    struct probe_state_tree probe_states;
    struct failure_quorum failure_quorum;
    struct local_health local_health;
    struct timers timers;
    uint64_t nonce;
    struct ulid dead_probed; /* the dead member that was probed last */
    uint64_t dead_nonce;
    uint32_t timer_generation;
    bool started;
    bool ring_changed;             /* the subjects (observed members) must be recomputed */
    bool member_removed;           /* that change removed a member */
    bool first_probe_armed;        /* TIMER_FIRST_PROBE is set */
    bool had_subjects;             /* subjects have been assigned at least once */
    unsigned first_ack_count;      /* number of members that have sent a first ack */
    kith_time first_ack_max_us;    /* the slowest first ack, including connection setup */
    kith_time excuses_one_from_us; /* from then on, one overdue subject is not this peer's fault */
};

/* Sets the member's probe timer to `due_us`, replacing any earlier timer. */
void detect_arm_timer(struct detect *d, struct probe_state *ps, kith_time due_us);
/* Re-arms the probe timer without the local health multiplier, once other observers confirm the failure. The timer
 * stays in place even if they later retract. */
void detect_shorten_timeout(struct detect *d, struct turn *t, struct probe_state *ps);

#endif
