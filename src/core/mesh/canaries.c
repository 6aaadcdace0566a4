#include "core/mesh/canaries.h"

#include "core/mesh/canary_analysis.h"

#include <string.h>

/* The 1-based index of the canary that served the request, or 0 for the baseline. */
static uint32_t arm_of(const struct mesh_service *s, const struct request *r)
{
    if (r->canary)
        return r->canary <= s->spec.traffic_n ? r->canary : 0;
    for (uint32_t i = 0; i < s->spec.traffic_n; i++) {
        if (bytes_equal(s->spec.traffic[i].tag, r->served_by) &&
            !bytes_equal(r->served_by, s->name))
            return i + 1;
    }
    return 0;
}

/* Caps the sample, so that a single outlier cannot make a version appear slow. */
static uint64_t capped_latency_us(const struct mesh_service *s, const struct request *r)
{
    uint64_t max_us = CANARY_SLOWEST * s->stats.typical_us;

    return !r->timed ? 0 : max_us && r->latency_us > max_us ? max_us : r->latency_us;
}

void canaries_record(struct mesh_service *s, const struct request *r)
{
    if (!s->spec.traffic_n || r->outcome == REQUEST_ABORTED)
        return;
    struct mesh_arm *arm = &s->stats.arms[arm_of(s, r)];

    arm->requests++;
    arm->errors += r->outcome != REQUEST_GOOD;
    arm->latency_sum_us += capped_latency_us(s, r);
}

static uint64_t mean_us(const struct mesh_arm *arm)
{
    return arm->requests ? arm->latency_sum_us / arm->requests : 0;
}

static void withdraw_canary(struct mesh_service *s, uint32_t canary, const struct mesh_arm *arm,
                            const struct mesh_arm *others)
{
    struct buf why = {0};

    s->stats.withdrawn |= 1u << canary;
    buf_printf(&why, BYTES_FMT ": %u %% errors and %u ms; others: %u %% and %u ms",
               BYTES_ARG(s->spec.traffic[canary].tag), (unsigned)(arm_errors_ppm(arm) / 10000),
               (unsigned)(mean_us(arm) / 1000), (unsigned)(arm_errors_ppm(others) / 10000),
               (unsigned)(mean_us(others) / 1000));
    size_t len = why.len < sizeof(s->stats.why) ? why.len : sizeof(s->stats.why) - 1;

    memcpy(s->stats.why, why.data, len);
    s->stats.why[len] = '\0';
    buf_deinit(&why);
}

void canaries_evaluate(struct mesh_service *s)
{
    const struct mesh_arm *others = &s->stats.arms[0];

    for (uint32_t i = 0; i < s->spec.traffic_n; i++) {
        const struct mesh_arm *arm = &s->stats.arms[i + 1];

        if (s->stats.withdrawn >> i & 1)
            continue;
        if (arm_is_failing(arm, others) ||
            (others->requests >= CANARY_REQUESTS && arm->requests >= CANARY_REQUESTS &&
             mean_us(arm) > CANARY_SLOWER * mean_us(others) + CANARY_SLOWER_US))
            withdraw_canary(s, i, arm, others);
    }
}

bool canaries_is_healthy(const struct mesh_service *s)
{
    return s->spec.traffic_n && !s->stats.withdrawn && s->stats.arms[1].requests >= CANARY_REQUESTS;
}

void canaries_decay(struct mesh_service *s)
{
    for (uint32_t i = 0; i <= s->spec.traffic_n; i++)
        arm_decay(&s->stats.arms[i]);
}
