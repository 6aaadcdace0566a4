#include "core/control/services/check_timing.h"

#define DOCKER_START_INTERVAL (5 * KITH_SEC)
/* Compose's translation caps start_interval at this, so only a shorter one is known to be the user's. */
#define TRANSLATED_START_MS 500u
/* Unlike in Docker, the ingress and the deploy wait for the first pass, which `interval: 1h` must not hold up. */
#define DELAY_MAX (1 * KITH_MIN)

static bool has_compose_check(const struct service_spec *spec)
{
    return spec->stack.name.len && spec->check.kind == CHECK_KIND_EXEC &&
           spec->check.start_interval_ms && !spec->startup;
}

kith_time check_timing_delay_us(const struct service_spec *spec, kith_time uptime_us)
{
    const struct check_spec *check = &spec->check;

    if (!has_compose_check(spec))
        return 0;
    if (uptime_us >= check->start_period_ms * KITH_MS)
        return kith_time_min(check->interval_ms * KITH_MS, DELAY_MAX);
    if (check->start_interval_ms != TRANSLATED_START_MS)
        return check->start_interval_ms * KITH_MS;
    return kith_time_min(check->interval_ms * KITH_MS, DOCKER_START_INTERVAL);
}
