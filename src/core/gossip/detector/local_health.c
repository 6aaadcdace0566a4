#include "core/gossip/detector/local_health.h"

#define PROBES_PER_EXTRA_TIMEOUT 6

bool local_health_check_pause(struct local_health *h, kith_time now_us, kith_time due_us)
{
    /* A pause restarts all timeouts. If the usual delays of an overloaded peer counted, none would ever expire. */
    kith_time pause_us = LOCAL_HEALTH_PAUSE + local_health_probe_gap(h);

    /* Backlogged frames may be handled before the overdue timer. Report each pause only once. */
    if (local_health_in_grace(h, now_us) || due_us > now_us - pause_us)
        return false;
    h->grace_until_us = now_us + LOCAL_HEALTH_GRACE;
    return true;
}

bool local_health_in_grace(const struct local_health *h, kith_time now_us)
{
    return now_us < h->grace_until_us;
}

void local_health_on_round(struct local_health *h, size_t probed, size_t missed)
{
    /* One or two subjects are too few to infer a local fault. */
    bool most_missed = probed > 2 && 2 * missed > probed;
    if (most_missed && h->score < LOCAL_HEALTH_SCORE_MAX)
        h->score++;
    else if (!most_missed && h->score > 0)
        h->score--;
}

void local_health_record_delay(struct local_health *h, kith_time late_us)
{
    /* One late round is a pause. It takes two in a row to indicate a CPU shortage. */
    kith_time sustained_us =
        kith_time_min(kith_time_min(late_us, h->last_delay_us), LOCAL_HEALTH_PAUSE);
    kith_time decayed_us = h->lag_us - h->lag_us / 8;

    h->lag_us = sustained_us > decayed_us ? sustained_us : decayed_us;
    h->last_delay_us = late_us;
}

void local_health_on_run_queue(struct local_health *h, uint16_t tasks)
{
    kith_time wait_us = kith_time_min(tasks * LOCAL_HEALTH_TIME_SLICE, LOCAL_HEALTH_LAG_MAX);
    if (tasks >= LOCAL_HEALTH_TASKS_MIN && wait_us > h->lag_us)
        h->lag_us = wait_us;
}

kith_time local_health_lag(const struct local_health *h)
{
    return h->lag_us < LOCAL_HEALTH_LAG_MIN ? 0 : h->lag_us;
}

kith_time local_health_overload(const struct local_health *h)
{
    return h->lag_us < LOCAL_HEALTH_LAG_HIGH ? 0 : h->lag_us;
}

kith_time local_health_extra_timeout(kith_time lag_us)
{
    return LOCAL_HEALTH_LAG_FACTOR * kith_time_min(lag_us, LOCAL_HEALTH_LAG_MAX);
}

kith_time local_health_probe_gap(const struct local_health *h)
{
    return local_health_extra_timeout(local_health_lag(h)) / PROBES_PER_EXTRA_TIMEOUT;
}

kith_time local_health_scale_timeout(const struct local_health *h, kith_time timeout_us)
{
    return timeout_us * (1 + (kith_time)h->score);
}
