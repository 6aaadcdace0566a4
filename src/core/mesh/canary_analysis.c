#include "core/mesh/canary_analysis.h"

#define PPM 1000000u

uint64_t arm_errors_ppm(const struct mesh_arm *arm)
{
    return arm->requests ? (uint64_t)arm->errors * PPM / arm->requests : 0;
}

/* z-test of two proportions. */
static bool is_certain(const struct mesh_arm *arm, const struct mesh_arm *beside)
{
    uint64_t all = (uint64_t)arm->requests + beside->requests;
    uint64_t of_all = ((uint64_t)arm->errors + beside->errors) * PPM / all;
    uint64_t apart = arm_errors_ppm(arm) - arm_errors_ppm(beside);
    uint64_t weight = (uint64_t)arm->requests * beside->requests / all;

    if (weight > PPM) /* prevents overflow; such a sample is large enough anyway */
        weight = PPM;
    return apart * apart * weight >= (uint64_t)ARM_SURE * ARM_SURE * of_all * (PPM - of_all);
}

bool arm_fails(const struct mesh_arm *arm, const struct mesh_arm *beside)
{
    struct mesh_arm other = *beside;

    if (other.requests < ARM_REQUESTS)
        other.requests = ARM_REQUESTS;
    return arm->errors >= ARM_ERRORS &&
           arm_errors_ppm(arm) > 2 * arm_errors_ppm(&other) + ARM_ERRORS_PPM &&
           is_certain(arm, &other);
}

void arm_fade(struct mesh_arm *arm)
{
    if (arm->requests < 2 * ARM_KEPT)
        return;
    arm->requests /= 2;
    arm->errors /= 2;
    arm->took_us /= 2;
}

/* ---- rolling updates ---- */

/* A version that failed does not become the baseline for the next. */
void rollouts_take(struct mesh_rollout *r, const struct ulid *version)
{
    if (ulid_equal(&r->version, version))
        return;
    if (!r->fails && r->now.requests >= ARM_REQUESTS) {
        r->former = r->version;
        r->before = r->now;
    }
    r->now = ulid_equal(version, &r->former) ? r->before : (struct mesh_arm){0};
    r->version = *version;
    r->fails = false;
}

void rollouts_note(struct mesh_rollout *r, const struct ulid *version, const struct request *what)
{
    struct mesh_arm *arm = ulid_equal(version, &r->version)  ? &r->now
                           : ulid_equal(version, &r->former) ? &r->before
                                                             : NULL;

    if (ulid_is_zero(version) || !arm || !(what->end == REQUEST_GOOD || what->said))
        return;
    arm->requests++;
    arm->errors += what->end != REQUEST_GOOD;
}

void rollouts_evaluate(struct mesh_rollout *r)
{
    r->fails = r->fails || (r->now.requests >= ROLLOUT_REQUESTS &&
                            r->before.requests >= ARM_REQUESTS && arm_fails(&r->now, &r->before));
}

void rollouts_fade(struct mesh_rollout *r)
{
    arm_fade(&r->now);
    arm_fade(&r->before);
}
