#ifndef KITH_CONTROL_SCALE_POLICY_H
#define KITH_CONTROL_SCALE_POLICY_H
/*
 * Computes the number of instances of a service from its load. Pure: the same metrics at the same times give the same
 * counts.
 *
 * Work is measured in the number of instances that it would keep fully busy. The desired count is the work plus
 * headroom, which grows with its square root, as queues do: 1.5 for 1, 12 for 10, 105 for 100.
 *
 *   work   the mean of about a minute; or the current value if nearly all instances are busy, since that cannot wait
 *   up     immediately, without a rate limit, for the highest load that is expected until new instances could serve
 *   down   to the highest desired count of the last SCALE_CALM, if that saves at least 10 %
 *   turns  from growing to shrinking: SCALE_TURNS a day, then the service stays large. That trades cost for stability
 *   to 0   after the idle timeout of scale_gaps_idle() without a call; this does not count as a turn
 */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"

#include <stdbool.h>
#include <stdint.h>

/* ---- the idle timeout ---- */

/*
 * Chooses the idle timeout of a service, by what each candidate would have cost in the past gaps between calls. An idle
 * instance costs its idle time. A cold start for a call costs SCALE_GAPS_COLD, or six times that if users wait for it.
 * The timeout with the lowest total wins; older gaps have less weight. Until enough gaps are known, the timeout is
 * SCALE_GAPS_FIRST. Pure.
 */

#define SCALE_GAPS_FIRST  (10 * KITH_MIN)
#define SCALE_GAPS_COLD   (10 * KITH_MIN)
#define SCALE_GAPS_LEAST  (1 * KITH_MIN) /* shorter ones cost the same whatever is done */
#define SCALE_GAPS_KNOWN  10u
#define SCALE_GAPS_CHOICE 13u

struct scale_gaps { /* a zeroed one knows nothing */
    int64_t cost_ms[SCALE_GAPS_CHOICE];
    uint32_t count;
};

/* KITH_NEVER: it is not to end. */
kith_time scale_gaps_idle(const struct scale_gaps *g);

/* ---- the number of instances ---- */

#define SCALE_CALM  (5 * KITH_MIN)
#define SCALE_TURNS 8u
#define SCALE_SAVED 2u /* turns that were not used, at most */
#define SCALE_SLOW                                                                                 \
    (30 * KITH_SEC) /* between two steps because of latency: the first has to show in it */
#define SCALE_MINUTES 6u

struct scale_load {    /* in thousandths of an instance */
    uint64_t now;      /* keeps so many busy */
    uint64_t expected; /* 9 of 10 times it will be no more until new ones serve; 0: not known */
    bool slow;         /* it takes longer than it promises */
};

struct scale_past {                 /* a zeroed one has seen nothing */
    uint32_t wanted[SCALE_MINUTES]; /* the most in each minute */
    int64_t minute;                 /* the last of them; 0: none */
    kith_time first_us;
    kith_time mean_us;  /* when this was looked at last: */
    int64_t mean;       /* of the work */
    kith_time turns_us; /* when turns were counted last */
    uint64_t turns;     /* that are left, in millionths */
    kith_time slow_us;  /* the last step because of latency */
    kith_time
        busy_us; /* there was something to do last; or, while `worked` is not set, since then there was not */
    bool worked;
    struct scale_gaps gaps;
    bool grew; /* it did so last: to shrink is a turn */
};

enum scale_why {
    SCALE_STAYS,
    SCALE_GROWS,
    SCALE_GROWS_SLOW, /* since it is slow */
    SCALE_SHRINKS,
    SCALE_RESTS, /* to 0 */
    SCALE_HELD,  /* it would shrink, but has no turn left */
};

struct scale_decision {
    uint32_t count;
    uint32_t wanted; /* by what there is to do, whatever the bounds say */
    uint64_t work;   /* that this goes by: of now, or a minute's mean while there is room for it */
    enum scale_why why;
};

/* `is`: what it is to have now. */
struct scale_decision scale_decide(struct scale_past *past, const struct scale_spec *spec,
                                   const struct scale_load *load, uint32_t is, kith_time now_us);

/* Others who decided before have seen that there has been no work since then. */
void scale_was_quiet(struct scale_past *past, kith_time since_us);

/* So many keep the work from piling up. */
uint32_t scale_wanted(uint64_t load, bool strict);

#endif
