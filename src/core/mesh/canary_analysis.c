#include "core/mesh/canary_analysis.h"

#define PPM 1000000u

uint64_t arm_errors_ppm(const struct mesh_arm *arm)
{
    return arm->requests ? (uint64_t)arm->errors * PPM / arm->requests : 0;
}

/* z-test of two proportions. */
static bool is_significant(const struct mesh_arm *arm, const struct mesh_arm *baseline)
{
    uint64_t all = (uint64_t)arm->requests + baseline->requests;
    uint64_t pooled_ppm = ((uint64_t)arm->errors + baseline->errors) * PPM / all;
    uint64_t diff_ppm = arm_errors_ppm(arm) - arm_errors_ppm(baseline);
    uint64_t weight = (uint64_t)arm->requests * baseline->requests / all;

    if (weight > PPM) /* prevents overflow; such a sample is large enough anyway */
        weight = PPM;
    return diff_ppm * diff_ppm * weight >=
           (uint64_t)ARM_Z_SCORE * ARM_Z_SCORE * pooled_ppm * (PPM - pooled_ppm);
}

bool arm_is_failing(const struct mesh_arm *arm, const struct mesh_arm *baseline)
{
    struct mesh_arm other = *baseline;

    if (other.requests < ARM_MIN_REQUESTS)
        other.requests = ARM_MIN_REQUESTS;
    return arm->errors >= ARM_MIN_ERRORS &&
           arm_errors_ppm(arm) > 2 * arm_errors_ppm(&other) + ARM_ERRORS_PPM &&
           is_significant(arm, &other);
}

void arm_decay(struct mesh_arm *arm)
{
    if (arm->requests < 2 * ARM_DECAY_FLOOR)
        return;
    arm->requests /= 2;
    arm->errors /= 2;
    arm->latency_sum_us /= 2;
}

/* ---- rolling updates ---- */

/* A version that failed does not become the baseline for the next. */
void rollouts_set_version(struct mesh_rollout *r, const struct ulid *version)
{
    if (ulid_equal(&r->version, version))
        return;
    if (!r->failed && r->current.requests >= ARM_MIN_REQUESTS) {
        r->previous = r->version;
        r->baseline = r->current;
    }
    r->current = ulid_equal(version, &r->previous) ? r->baseline : (struct mesh_arm){0};
    r->version = *version;
    r->failed = false;
}

void rollouts_record(struct mesh_rollout *r, const struct ulid *version,
                     const struct request *request)
{
    struct mesh_arm *arm = ulid_equal(version, &r->version)    ? &r->current
                           : ulid_equal(version, &r->previous) ? &r->baseline
                                                               : NULL;

    if (ulid_is_zero(version) || !arm ||
        !(request->outcome == REQUEST_GOOD || request->endpoint_5xx))
        return;
    arm->requests++;
    arm->errors += request->outcome != REQUEST_GOOD;
}

void rollouts_evaluate(struct mesh_rollout *r)
{
    r->failed = r->failed || (r->current.requests >= ROLLOUT_REQUESTS &&
                              r->baseline.requests >= ARM_MIN_REQUESTS &&
                              arm_is_failing(&r->current, &r->baseline));
}

void rollouts_decay(struct mesh_rollout *r)
{
    arm_decay(&r->current);
    arm_decay(&r->baseline);
}
