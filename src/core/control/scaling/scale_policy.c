#include "core/control/scaling/scale_policy.h"

#include "lib/base/isqrt.h"

/* ---- the idle timeout ---- */

#define FORGET 200 /* each new gap decays the old costs by 1/200 */
#define STRICT 6

static const kith_time choices[SCALE_GAPS_CHOICE] = {
    1 * KITH_MIN,  2 * KITH_MIN,  5 * KITH_MIN,  10 * KITH_MIN, 15 * KITH_MIN,
    20 * KITH_MIN, 30 * KITH_MIN, 45 * KITH_MIN, 60 * KITH_MIN, 90 * KITH_MIN,
    2 * KITH_HOUR, 4 * KITH_HOUR, KITH_NEVER};

static void scale_gaps_add(struct scale_gaps *g, kith_time gap_us, bool strict)
{
    if (gap_us < SCALE_GAPS_LEAST)
        return;
    for (unsigned i = 0; i < SCALE_GAPS_CHOICE; i++) {
        kith_time idle_us = kith_time_min(gap_us, choices[i]);
        kith_time cold_us = gap_us > choices[i] ? SCALE_GAPS_COLD * (strict ? STRICT : 1) : 0;

        g->cost_ms[i] += (idle_us + cold_us) / KITH_MS - g->cost_ms[i] / FORGET;
    }
    g->count++;
}

kith_time scale_gaps_idle(const struct scale_gaps *g)
{
    unsigned best = 0;

    if (g->count < SCALE_GAPS_KNOWN)
        return SCALE_GAPS_FIRST;
    for (unsigned i = 1; i < SCALE_GAPS_CHOICE; i++)
        best = g->cost_ms[i] < g->cost_ms[best] ? i : best;
    return choices[best];
}

/* ---- the number of instances ---- */

#define WHOLE  1000u
#define TURN   1000000u /* one reversal */
#define DAY    (24 * KITH_HOUR)
#define MOST   UINT64_C(1000000000000) /* far above any real load */
#define LITTLE 100u /* Forecasts below this are noise: even an idle service gets a small one. */
#define UNSEEN KITH_MIN

uint32_t scale_wanted(uint64_t load, bool strict)
{
    uint64_t bounded = load < MOST ? load : MOST;
    uint64_t room = isqrt(bounded * WHOLE);

    return (uint32_t)((bounded + (strict ? room * 4 / 5 : room / 2) + WHOLE - 1) / WHOLE);
}

/* ---- smoothing ---- */

static uint64_t even_out(struct scale_past *p, uint64_t now, uint32_t is, kith_time now_us)
{
    kith_time apart_us = p->mean_us ? now_us - p->mean_us : KITH_MIN;
    int64_t value = (int64_t)(now < MOST ? now : MOST);

    int64_t by = (value - p->mean) * (apart_us < KITH_MIN ? apart_us / KITH_MS : 60000) / 60000;

    /* Converge despite integer rounding. */
    p->mean += by ? by : (value > p->mean) - (value < p->mean);
    p->mean_us = now_us;
    return (uint64_t)(now * 10 >= (uint64_t)is * WHOLE * 9 && value > p->mean ? value : p->mean);
}

/* ---- history ---- */

static void remember(struct scale_past *p, uint32_t wanted, kith_time now_us)
{
    int64_t minute = now_us / KITH_MIN + 1;

    if (!p->minute) {
        p->first_us = p->turns_us = now_us;
        p->turns = (uint64_t)SCALE_SAVED * TURN;
        p->minute = minute;
    }
    for (; p->minute < minute && minute - p->minute <= SCALE_MINUTES; p->minute++)
        p->wanted[(p->minute + 1) % SCALE_MINUTES] = 0;
    if (p->minute < minute) {
        for (unsigned i = 0; i < SCALE_MINUTES; i++)
            p->wanted[i] = 0;
        p->minute = minute;
    }
    uint32_t *now = &p->wanted[minute % SCALE_MINUTES];

    *now = wanted > *now ? wanted : *now;
}

static uint32_t highest(const struct scale_past *p, kith_time since)
{
    uint32_t ret = 0;

    for (int64_t i = 0; i <= since / KITH_MIN && i < SCALE_MINUTES; i++) {
        uint32_t one = p->wanted[(p->minute + SCALE_MINUTES - i) % SCALE_MINUTES];

        ret = one > ret ? one : ret;
    }
    return ret;
}

static void count_turns(struct scale_past *p, kith_time now_us)
{
    uint64_t more = (uint64_t)(now_us - p->turns_us) * SCALE_TURNS / (DAY / TURN);

    if (!more)
        return;
    p->turns_us = now_us;
    p->turns += more;
    if (p->turns > (uint64_t)SCALE_SAVED * TURN)
        p->turns = (uint64_t)SCALE_SAVED * TURN;
}

/* ---- deciding ---- */

static uint32_t within(const struct scale_spec *spec, uint32_t count)
{
    return count < spec->min ? spec->min : count > spec->max ? spec->max : count;
}

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* Tracks the current idle period, and records the gaps between calls. */
static void watch(struct scale_past *p, const struct scale_spec *spec, uint64_t load,
                  kith_time now_us)
{
    /* The desired counts during the gap are unknown. */
    if (p->mean_us && now_us - p->mean_us > UNSEEN)
        p->first_us = now_us;
    if (load && p->worked)
        scale_gaps_add(&p->gaps, now_us - p->busy_us, spec->strict);
    if (load || !p->busy_us)
        p->busy_us = now_us;
    p->worked = p->worked || load;
}

static void rest(struct scale_past *p, struct scale_decision *ret)
{
    p->grew = false;
    p->mean = 0; /* or the remaining average would start an instance again */
    ret->count = 0;
    ret->why = SCALE_RESTS;
}

/* Requires a full window of observations, since the earlier demand may have been higher. */
static void shrink(struct scale_past *p, const struct scale_spec *spec, uint32_t is,
                   kith_time now_us, struct scale_decision *ret)
{
    uint32_t to = within(spec, larger(1, highest(p, SCALE_CALM)));

    if (now_us - p->first_us < SCALE_CALM || to >= is || is - to < larger(1, is / 10))
        return;
    ret->why = SCALE_HELD;
    if (p->grew && p->turns < TURN)
        return;
    p->turns -= p->grew ? TURN : 0;
    p->grew = false;
    ret->count = to;
    ret->why = SCALE_SHRINKS;
}

struct scale_decision scale_decide(struct scale_past *past, const struct scale_spec *spec,
                                   const struct scale_load *load, uint32_t is, kith_time now_us)
{
    watch(past, spec, load->now, now_us);
    uint64_t work = even_out(past, load->now, is, now_us);
    bool called = load->now || load->expected >= LITTLE;
    uint64_t most = called && work < load->expected ? load->expected : work;
    struct scale_decision ret = {
        .count = is, .wanted = scale_wanted(most, spec->strict), .work = work};
    bool slow = load->slow && is && (!past->slow_us || now_us - past->slow_us >= SCALE_SLOW);

    if (slow && ret.wanted <= is) { /* grow by 50 % */
        ret.wanted = is + larger(1, is / 2);
        ret.why = SCALE_GROWS_SLOW;
        past->slow_us = now_us;
    }
    remember(past, ret.wanted, now_us);
    count_turns(past, now_us);
    uint32_t to = within(spec, ret.wanted);

    if (!spec->min && !called && is && now_us - past->busy_us >= scale_gaps_idle(&past->gaps)) {
        rest(past, &ret);
        return ret;
    }
    if (to <= is) {
        ret.why = SCALE_STAYS;
        shrink(past, spec, is, now_us, &ret);
        return ret;
    }
    ret.count = to;
    ret.why = ret.why == SCALE_GROWS_SLOW ? ret.why : SCALE_GROWS;
    past->grew = true;
    return ret;
}

void scale_was_quiet(struct scale_past *past, kith_time since_us)
{
    if (past->busy_us && !past->worked && since_us < past->busy_us)
        past->busy_us = since_us;
}
