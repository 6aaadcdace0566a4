#include "core/control/host/health.h"

#include "lib/base/rng.h"

void health_begin(struct health_tracker *h, kith_time now_us)
{
    *h = (struct health_tracker){.check_number = h->check_number,
                                 .jitter_seed = h->jitter_seed,
                                 .active = true,
                                 .began_us = now_us,
                                 .next_us = now_us};
}

void health_end(struct health_tracker *h)
{
    *h = (struct health_tracker){.check_number = h->check_number, .jitter_seed = h->jitter_seed};
}

void health_expedite(struct health_tracker *h, kith_time now_us)
{
    if (h->active && !h->in_flight)
        h->next_us = kith_time_min(h->next_us, now_us);
}

uint32_t health_timeout_ms(const struct check_spec *check)
{
    return check->timeout_ms ? check->timeout_ms : (uint32_t)(HEALTH_TIMEOUT / KITH_MS);
}

void health_reset_counts(struct health_tracker *h, kith_time now_us)
{
    h->passes = h->fails = 0;
    health_expedite(h, now_us);
}

uint64_t health_start_check(struct health_tracker *h, const struct check_spec *check,
                            kith_time now_us)
{
    if (!h->active || now_us < h->next_us)
        return 0;
    h->in_flight = true;
    h->next_us = now_us + health_timeout_ms(check) * KITH_MS + HEALTH_RESULT_GRACE;
    return ++h->check_number;
}

kith_time health_deadline(const struct health_tracker *h)
{
    return h->active ? h->next_us : KITH_NEVER;
}

static uint32_t at_least_one(uint32_t n)
{
    return n ? n : 1;
}

static kith_time interval_us(const struct check_spec *check)
{
    return check->interval_ms ? check->interval_ms * KITH_MS : HEALTH_INTERVAL;
}

bool health_is_overdue(const struct health_tracker *h, const struct check_spec *check,
                       kith_time now_us)
{
    return (check->start_period_ms || check->start_interval_ms) &&
           h->fails >= at_least_one(check->failure_threshold) &&
           now_us >= h->began_us + check->start_period_ms * KITH_MS +
                         at_least_one(check->failure_threshold) * interval_us(check);
}

static kith_time jitter_us(const struct health_tracker *h, kith_time every_us)
{
    struct rng rng;

    if (!h->jitter_seed)
        return 0;
    rng_seed(&rng, h->jitter_seed + h->check_number);
    return rng_between(&rng, -every_us / 10, every_us / 10);
}

bool health_apply_result(struct health_tracker *h, const struct check_spec *check, uint64_t number,
                         bool ok, bool starting, kith_time now_us)
{
    kith_time every_us = interval_us(check);
    bool was_healthy = h->healthy;

    if (!h->active || !h->in_flight || number != h->check_number)
        return false;
    h->in_flight = false;
    h->passes = ok ? h->passes + 1 : 0;
    h->fails = ok ? 0 : h->fails + 1;
    if (h->passes >= at_least_one(check->success_threshold))
        h->healthy = true;
    else if (h->fails >= at_least_one(check->failure_threshold))
        h->healthy = false;
    if (starting && !h->healthy)
        every_us =
            kith_time_min(every_us, check->start_interval_ms ? check->start_interval_ms * KITH_MS
                                                             : HEALTH_START_INTERVAL);
    else
        every_us += jitter_us(h, every_us);
    h->next_us = now_us + every_us;
    return h->healthy != was_healthy;
}
