#include "core/mesh/canaries.h"

#include "core/mesh/canary_analysis.h"

#include <string.h>

/* The 1-based index of the canary that served the request, or 0 for the baseline. */
static uint32_t arm_of(const struct mesh_service *s, const struct request *r)
{
    if (r->trial)
        return r->trial <= s->spec.traffic_n ? r->trial : 0;
    for (uint32_t i = 0; i < s->spec.traffic_n; i++) {
        if (bytes_equal(s->spec.traffic[i].tag, r->by) && !bytes_equal(r->by, s->name))
            return i + 1;
    }
    return 0;
}

/* Caps the sample, so that a single outlier cannot make a version appear slow. */
static uint64_t counted_us(const struct mesh_service *s, const struct request *r)
{
    uint64_t most_us = CANARY_SLOWEST * s->numbers.typical_us;

    return !r->timed ? 0 : most_us && r->took_us > most_us ? most_us : r->took_us;
}

void canaries_note(struct mesh_service *s, const struct request *r)
{
    if (!s->spec.traffic_n || r->end == REQUEST_GIVEN_UP)
        return;
    struct mesh_arm *arm = &s->numbers.arms[arm_of(s, r)];

    arm->requests++;
    arm->errors += r->end != REQUEST_GOOD;
    arm->took_us += counted_us(s, r);
}

static uint64_t mean_us(const struct mesh_arm *arm)
{
    return arm->requests ? arm->took_us / arm->requests : 0;
}

static void withdraw(struct mesh_service *s, uint32_t trial, const struct mesh_arm *arm,
                     const struct mesh_arm *others)
{
    struct buf why = {0};

    s->numbers.withdrawn |= 1u << trial;
    buf_printf(&why, BYTES_FMT ": %u %% errors and %u ms; others: %u %% and %u ms",
               BYTES_ARG(s->spec.traffic[trial].tag), (unsigned)(arm_errors_ppm(arm) / 10000),
               (unsigned)(mean_us(arm) / 1000), (unsigned)(arm_errors_ppm(others) / 10000),
               (unsigned)(mean_us(others) / 1000));
    size_t len = why.len < sizeof(s->numbers.why) ? why.len : sizeof(s->numbers.why) - 1;

    memcpy(s->numbers.why, why.data, len);
    s->numbers.why[len] = '\0';
    buf_deinit(&why);
}

void canaries_evaluate(struct mesh_service *s)
{
    const struct mesh_arm *others = &s->numbers.arms[0];

    for (uint32_t i = 0; i < s->spec.traffic_n; i++) {
        const struct mesh_arm *arm = &s->numbers.arms[i + 1];

        if (s->numbers.withdrawn >> i & 1)
            continue;
        if (arm_fails(arm, others) ||
            (others->requests >= CANARY_REQUESTS && arm->requests >= CANARY_REQUESTS &&
             mean_us(arm) > CANARY_SLOWER * mean_us(others) + CANARY_SLOWER_US))
            withdraw(s, i, arm, others);
    }
}

bool canaries_is_healthy(const struct mesh_service *s)
{
    return s->spec.traffic_n && !s->numbers.withdrawn &&
           s->numbers.arms[1].requests >= CANARY_REQUESTS;
}

void canaries_fade(struct mesh_service *s)
{
    for (uint32_t i = 0; i <= s->spec.traffic_n; i++)
        arm_fade(&s->numbers.arms[i]);
}
