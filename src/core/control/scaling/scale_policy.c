#include "core/control/scaling/scale_policy.h"

#include "lib/base/isqrt.h"

/* ---- the idle timeout ---- */

#define GAP_DECAY          200 /* each new gap decays the old costs by 1/200 */
#define STRICT_COLD_FACTOR 6

static const kith_time idle_timeouts[SCALE_GAPS_CANDIDATES] = {
    1 * KITH_MIN,  2 * KITH_MIN,  5 * KITH_MIN,  10 * KITH_MIN, 15 * KITH_MIN,
    20 * KITH_MIN, 30 * KITH_MIN, 45 * KITH_MIN, 60 * KITH_MIN, 90 * KITH_MIN,
    2 * KITH_HOUR, 4 * KITH_HOUR, KITH_NEVER};

static void scale_gaps_add(struct scale_gaps *g, kith_time gap_us, bool strict)
{
    if (gap_us < SCALE_GAPS_SHORTEST)
        return;
    for (unsigned i = 0; i < SCALE_GAPS_CANDIDATES; i++) {
        kith_time idle_us = kith_time_min(gap_us, idle_timeouts[i]);
        kith_time cold_us = gap_us > idle_timeouts[i]
                                ? SCALE_COLD_START_COST * (strict ? STRICT_COLD_FACTOR : 1)
                                : 0;

        g->cost_ms[i] += (idle_us + cold_us) / KITH_MS - g->cost_ms[i] / GAP_DECAY;
    }
    g->count++;
}

kith_time scale_pick_idle_timeout(const struct scale_gaps *g)
{
    unsigned best = 0;

    if (g->count < SCALE_GAPS_REQUIRED)
        return SCALE_IDLE_DEFAULT;
    for (unsigned i = 1; i < SCALE_GAPS_CANDIDATES; i++)
        best = g->cost_ms[i] < g->cost_ms[best] ? i : best;
    return idle_timeouts[best];
}

/* ---- the number of instances ---- */

#define ONE_INSTANCE 1000u
#define ONE_TOKEN    1000000u /* one reversal */
#define DAY          (24 * KITH_HOUR)
#define LOAD_CEILING UINT64_C(1000000000000) /* far above any real load */
/* Forecasts below this are noise: even an idle service gets a small one. */
#define FORECAST_NOISE      100u
#define OBSERVATION_GAP_MAX KITH_MIN

uint32_t scale_count_for_load(uint64_t load, bool strict)
{
    uint64_t bounded = load < LOAD_CEILING ? load : LOAD_CEILING;
    uint64_t headroom = isqrt(bounded * ONE_INSTANCE);

    return (uint32_t)((bounded + (strict ? headroom * 4 / 5 : headroom / 2) + ONE_INSTANCE - 1) /
                      ONE_INSTANCE);
}

/* ---- smoothing ---- */

/* Updates and returns the one-minute moving average. Returns the raw load instead if that is higher and at least 90
 * % of the current capacity, so that scaling up is not delayed. */
static uint64_t smooth_load(struct scale_history *history, uint64_t load, uint32_t current,
                            kith_time now_us)
{
    kith_time elapsed_us = history->mean_updated_us ? now_us - history->mean_updated_us : KITH_MIN;
    int64_t value = (int64_t)(load < LOAD_CEILING ? load : LOAD_CEILING);

    int64_t step =
        (value - history->mean) * (elapsed_us < KITH_MIN ? elapsed_us / KITH_MS : 60000) / 60000;

    /* Converge despite integer rounding. */
    history->mean += step ? step : (value > history->mean) - (value < history->mean);
    history->mean_updated_us = now_us;
    return (uint64_t)(load * 10 >= (uint64_t)current * ONE_INSTANCE * 9 && value > history->mean
                          ? value
                          : history->mean);
}

/* ---- history ---- */

static void record_desired_count(struct scale_history *history, uint32_t wanted, kith_time now_us)
{
    int64_t minute = now_us / KITH_MIN + 1;

    if (!history->minute) {
        history->observed_since_us = history->refilled_us = now_us;
        history->tokens = (uint64_t)SCALE_REVERSALS_BURST * ONE_TOKEN;
        history->minute = minute;
    }
    for (; history->minute < minute && minute - history->minute <= SCALE_HISTORY_MINUTES;
         history->minute++)
        history->desired_counts[(history->minute + 1) % SCALE_HISTORY_MINUTES] = 0;
    if (history->minute < minute) {
        for (unsigned i = 0; i < SCALE_HISTORY_MINUTES; i++)
            history->desired_counts[i] = 0;
        history->minute = minute;
    }
    uint32_t *entry = &history->desired_counts[minute % SCALE_HISTORY_MINUTES];

    *entry = wanted > *entry ? wanted : *entry;
}

static uint32_t max_desired_count(const struct scale_history *history, kith_time window_us)
{
    uint32_t ret = 0;

    for (int64_t i = 0; i <= window_us / KITH_MIN && i < SCALE_HISTORY_MINUTES; i++) {
        uint32_t one = history->desired_counts[(history->minute + SCALE_HISTORY_MINUTES - i) %
                                               SCALE_HISTORY_MINUTES];

        ret = one > ret ? one : ret;
    }
    return ret;
}

static void refill_tokens(struct scale_history *history, kith_time now_us)
{
    uint64_t more =
        (uint64_t)(now_us - history->refilled_us) * SCALE_REVERSALS_PER_DAY / (DAY / ONE_TOKEN);

    if (!more)
        return;
    history->refilled_us = now_us;
    history->tokens += more;
    if (history->tokens > (uint64_t)SCALE_REVERSALS_BURST * ONE_TOKEN)
        history->tokens = (uint64_t)SCALE_REVERSALS_BURST * ONE_TOKEN;
}

/* ---- deciding ---- */

static uint32_t clamp_count(const struct scale_spec *spec, uint32_t count)
{
    return count < spec->min ? spec->min : count > spec->max ? spec->max : count;
}

static uint32_t max_count(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* Tracks the current idle period, and records the gaps between calls. */
static void track_idle_time(struct scale_history *history, const struct scale_spec *spec,
                            uint64_t load, kith_time now_us)
{
    /* After a gap in the observations, restart the window: the desired counts during the gap are unknown. */
    if (history->mean_updated_us && now_us - history->mean_updated_us > OBSERVATION_GAP_MAX)
        history->observed_since_us = now_us;
    if (load && history->seen_load)
        scale_gaps_add(&history->gaps, now_us - history->last_load_us, spec->strict);
    if (load || !history->last_load_us)
        history->last_load_us = now_us;
    history->seen_load = history->seen_load || load;
}

static void scale_to_zero(struct scale_history *history, struct scale_decision *ret)
{
    history->grew = false;
    history->mean = 0; /* or the remaining average would start an instance again */
    ret->count = 0;
    ret->why = SCALE_TO_ZERO;
}

/* Requires a full window of observations, since the earlier demand may have been higher. */
static void try_scale_down(struct scale_history *history, const struct scale_spec *spec,
                           uint32_t current, kith_time now_us, struct scale_decision *ret)
{
    uint32_t to = clamp_count(spec, max_count(1, max_desired_count(history, SCALE_DOWN_WINDOW)));

    if (now_us - history->observed_since_us < SCALE_DOWN_WINDOW || to >= current ||
        current - to < max_count(1, current / 10))
        return;
    ret->why = SCALE_RATE_LIMITED;
    if (history->grew && history->tokens < ONE_TOKEN)
        return;
    history->tokens -= history->grew ? ONE_TOKEN : 0;
    history->grew = false;
    ret->count = to;
    ret->why = SCALE_SHRINKS;
}

struct scale_decision scale_decide(struct scale_history *history, const struct scale_spec *spec,
                                   const struct scale_load *load, uint32_t current,
                                   kith_time now_us)
{
    track_idle_time(history, spec, load->now, now_us);
    uint64_t smoothed = smooth_load(history, load->now, current, now_us);
    bool has_load = load->now || load->expected >= FORECAST_NOISE;
    uint64_t peak = has_load && smoothed < load->expected ? load->expected : smoothed;
    struct scale_decision ret = {.count = current,
                                 .desired_count = scale_count_for_load(peak, spec->strict),
                                 .smoothed_load = smoothed};
    bool slow =
        load->misses_slo && current &&
        (!history->latency_step_us || now_us - history->latency_step_us >= SCALE_LATENCY_COOLDOWN);

    if (slow && ret.desired_count <= current) { /* grow by 50 % */
        ret.desired_count = current + max_count(1, current / 2);
        ret.why = SCALE_GROWS_LATENCY;
        history->latency_step_us = now_us;
    }
    record_desired_count(history, ret.desired_count, now_us);
    refill_tokens(history, now_us);
    uint32_t to = clamp_count(spec, ret.desired_count);

    if (!spec->min && !has_load && current &&
        now_us - history->last_load_us >= scale_pick_idle_timeout(&history->gaps)) {
        scale_to_zero(history, &ret);
        return ret;
    }
    if (to <= current) {
        ret.why = SCALE_STAYS;
        try_scale_down(history, spec, current, now_us, &ret);
        return ret;
    }
    ret.count = to;
    ret.why = ret.why == SCALE_GROWS_LATENCY ? ret.why : SCALE_GROWS;
    history->grew = true;
    return ret;
}

void scale_backdate_idle(struct scale_history *history, kith_time since_us)
{
    if (history->last_load_us && !history->seen_load && since_us < history->last_load_us)
        history->last_load_us = since_us;
}
