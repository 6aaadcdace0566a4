#ifndef KITH_CONTROL_SCALE_POLICY_H
#define KITH_CONTROL_SCALE_POLICY_H
/*
 * Computes the number of instances of a service from its load. Pure: the same metrics at the same times give the same
 * counts.
 *
 * Load is measured as the number of instances that it would keep fully busy. The desired count adds headroom by the
 * square-root staffing rule of queueing theory: 1.5 for 1, 12 for 10, 105 for 100.
 *
 * The load is averaged over about a minute, unless nearly all instances are busy. Scaling up is immediate and
 * unlimited, for the highest load expected before new instances could serve. Scaling down goes to the highest desired
 * count of the last SCALE_DOWN_WINDOW, if that saves at least 10 %.
 *
 * A token bucket limits reversals from growing to shrinking to SCALE_REVERSALS_PER_DAY. Beyond that the service stays
 * large, which trades cost for stability. Scaling to zero, after scale_pick_idle_timeout() without a call, is not a
 * reversal.
 */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"

#include <stdint.h>

/* ---- the idle timeout ---- */

/*
 * Chooses the idle timeout of a service, by what each candidate would have cost in the past gaps between calls. An idle
 * instance costs its idle time. A cold start costs SCALE_COLD_START_COST, or six times that with scale_spec.strict. The
 * timeout with the lowest total wins; older gaps have less weight. Until SCALE_GAPS_REQUIRED gaps are known, the
 * timeout is SCALE_IDLE_DEFAULT.
 */

#define SCALE_IDLE_DEFAULT    (10 * KITH_MIN)
#define SCALE_COLD_START_COST (10 * KITH_MIN)
#define SCALE_GAPS_SHORTEST   (1 * KITH_MIN) /* shorter gaps cost the same with every timeout */
#define SCALE_GAPS_REQUIRED   10u
#define SCALE_GAPS_CANDIDATES 13u

struct scale_gaps { /* valid when zeroed */
    int64_t cost_ms[SCALE_GAPS_CANDIDATES];
    uint32_t count;
};

/* Returns KITH_NEVER if the service should never scale to zero. */
kith_time scale_pick_idle_timeout(const struct scale_gaps *g);

/* ---- the number of instances ---- */

#define SCALE_DOWN_WINDOW       (5 * KITH_MIN)
#define SCALE_REVERSALS_PER_DAY 8u
#define SCALE_REVERSALS_BURST   2u /* capacity of the token bucket */
/* Minimum time between latency-driven steps, so that the previous step can take effect. */
#define SCALE_LATENCY_COOLDOWN (30 * KITH_SEC)
#define SCALE_HISTORY_MINUTES  6u

struct scale_load {    /* in thousandths of an instance */
    uint64_t now;      /* current load */
    uint64_t expected; /* p90 forecast for the time until new instances serve; 0 if unknown */
    bool misses_slo;   /* the latency objective is missed */
};

struct scale_history { /* valid when zeroed */
    /* ring of the highest desired count per minute */
    uint32_t desired_counts[SCALE_HISTORY_MINUTES];
    int64_t minute; /* the ring's newest minute; 0 if empty */
    kith_time observed_since_us;
    kith_time mean_updated_us; /* last update of `mean` */
    int64_t mean;              /* exponential moving average of the load */
    kith_time refilled_us;     /* last refill of `tokens` */
    uint64_t tokens;           /* remaining reversals, in millionths */
    kith_time latency_step_us; /* the last latency-driven step */
    /* When load was last seen; before `seen_load`, the earliest known idle time. */
    kith_time last_load_us;
    bool seen_load;
    struct scale_gaps gaps;
    bool grew; /* the last change was up, so shrinking is a reversal */
};

enum scale_reason {
    SCALE_STAYS,
    SCALE_GROWS,
    SCALE_GROWS_LATENCY, /* because of latency */
    SCALE_SHRINKS,
    SCALE_TO_ZERO,
    SCALE_RATE_LIMITED, /* would shrink, but no reversal token is left */
};

struct scale_decision {
    uint32_t count;
    uint32_t desired_count; /* the desired count before applying min and max */
    uint64_t smoothed_load; /* the load used: the average, or the current value near saturation */
    enum scale_reason why;
};

/* `current` is the service's present count. Updates *history. */
struct scale_decision scale_decide(struct scale_history *history, const struct scale_spec *spec,
                                   const struct scale_load *load, uint32_t current,
                                   kith_time now_us);

/* Backdates the idle period to `since_us`, as observed by earlier coordinators. Has no effect once this host has
 * seen load. */
void scale_backdate_idle(struct scale_history *history, kith_time since_us);

/* The number of instances for `load`, including headroom. `strict` adds more headroom. */
uint32_t scale_count_for_load(uint64_t load, bool strict);

#endif
