#include "gossip/detector/local_health.h"

bool local_health_wake(struct local_health *s, kith_time now_us, kith_time due_us)
{
    /* The frames of the backlog may come before the late deadline: one pause is told once. */
    if (local_health_in_grace(s, now_us) || due_us > now_us - LOCAL_HEALTH_PAUSE)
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
    /* Of one or two nothing can be learnt about oneself. */
    bool most = probed > 2 && 2 * missed > probed;
    if (most && s->doubt < LOCAL_HEALTH_DOUBT_MAX)
        s->doubt++;
    else if (!most && s->doubt > 0)
        s->doubt--;
}

void local_health_late(struct local_health *s, kith_time late_us)
{
    /* One late round is a pause. It takes two in a row to show a shortage. */
    kith_time both_us = kith_time_min(kith_time_min(late_us, s->late_us), LOCAL_HEALTH_PAUSE);
    kith_time faded_us = s->lag_us - s->lag_us / 8;

    s->lag_us = both_us > faded_us ? both_us : faded_us;
    s->late_us = late_us;
}

kith_time local_health_allowance(const struct local_health *s)
{
    return s->lag_us < LOCAL_HEALTH_LAG_MIN ? 0 : LOCAL_HEALTH_LAG_TIMES * s->lag_us;
}

kith_time local_health_stretch(const struct local_health *s, kith_time patience_us)
{
    return patience_us * (1 + (kith_time)s->doubt) + local_health_allowance(s);
}
