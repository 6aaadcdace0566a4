#include "core/state/cluster_time.h"

#include "core/state/state_internal.h"

#define WITNESSES_MIN 2 /* of two hosts that disagree, either could be wrong */

kith_time cluster_time_now(const struct state *s)
{
    size_t witnesses;

    if (!clocks_skew(&s->clocks))
        return s->wall_us;
    kith_time skew_us = clocks_measure_skew(&s->clocks, s->wall_us, &witnesses);

    return witnesses >= WITNESSES_MIN ? s->wall_us - skew_us : s->wall_us;
}

bool cluster_time_is_confirmed(const struct state *s)
{
    size_t witnesses;

    (void)clocks_measure_skew(&s->clocks, s->wall_us, &witnesses);
    return witnesses >= WITNESSES_MIN;
}

bool cluster_time_is_future(const struct state *s, int64_t date_ms)
{
    return date_ms > (cluster_time_now(s) + CLUSTER_TIME_TOLERANCE) / KITH_MS;
}
