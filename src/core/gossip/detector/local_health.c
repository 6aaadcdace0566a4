#include "core/gossip/detector/local_health.h"

#define GAPS_PER_ALLOWANCE 6

bool local_health_wake(struct local_health *s, kith_time now_us, kith_time due_us)
{
    /* A pause restarts all timeouts. If the usual delays of an overloaded peer counted, none would ever expire. */
    kith_time pause_us = LOCAL_HEALTH_PAUSE + local_health_probe_gap(s);

    /* Backlogged frames may be handled before the overdue timer. Report each pause only once. */
    if (local_health_in_grace(s, now_us) || due_us > now_us - pause_us)
        return false;
    s->grace_until_us = now_us + LOCAL_HEALTH_GRACE;
    return true;
}

bool local_health_in_grace(const struct local_health *s, kith_time now_us)
{
    return now_us < s->grace_until_us;
}

void local_health_round(struct local_health *s, size_t probed, size_t missed)
{
    /* One or two subjects are too few to infer a local fault. */
    bool most = probed > 2 && 2 * missed > probed;
    if (most && s->score < LOCAL_HEALTH_SCORE_MAX)
        s->score++;
    else if (!most && s->score > 0)
        s->score--;
}

void local_health_late(struct local_health *s, kith_time late_us)
{
    /* One late round is a pause. It takes two in a row to indicate a CPU shortage. */
    kith_time both_us = kith_time_min(kith_time_min(late_us, s->late_us), LOCAL_HEALTH_PAUSE);
    kith_time decayed_us = s->lag_us - s->lag_us / 8;

    s->lag_us = both_us > decayed_us ? both_us : decayed_us;
    s->late_us = late_us;
}

void local_health_run_queue(struct local_health *s, uint16_t tasks)
{
    kith_time wait_us = kith_time_min(tasks * LOCAL_HEALTH_TIME_SLICE, LOCAL_HEALTH_LAG_MAX);
    if (tasks >= LOCAL_HEALTH_TASKS_MIN && wait_us > s->lag_us)
        s->lag_us = wait_us;
}

kith_time local_health_lag(const struct local_health *s)
{
    return s->lag_us < LOCAL_HEALTH_LAG_MIN ? 0 : s->lag_us;
}

kith_time local_health_overload(const struct local_health *s)
{
    return s->lag_us < LOCAL_HEALTH_LAG_HIGH ? 0 : s->lag_us;
}

kith_time local_health_allowance(kith_time lag_us)
{
    return LOCAL_HEALTH_LAG_FACTOR * kith_time_min(lag_us, LOCAL_HEALTH_LAG_MAX);
}

kith_time local_health_probe_gap(const struct local_health *s)
{
    return local_health_allowance(local_health_lag(s)) / GAPS_PER_ALLOWANCE;
}

kith_time local_health_stretch(const struct local_health *s, kith_time timeout_us)
{
    return timeout_us * (1 + (kith_time)s->score);
}
