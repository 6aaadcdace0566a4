#ifndef KITH_MESH_CANARY_ANALYSIS_H
#define KITH_MESH_CANARY_ANALYSIS_H
/*
 * Decides whether callers get significantly worse results with one version of a service than with another. As in an A/B
 * test, the requests to one version form an "arm". The test runs every few requests for hours, so any result that is
 * possible by chance will eventually occur. An arm therefore fails only if both of these hold:
 *
 * - Its error rate is more than twice the baseline's plus ARM_ERRORS_PPM.
 * - It has at least ARM_MIN_ERRORS errors, and a two-proportion z-test gives at least ARM_Z_SCORE.
 *
 * With few requests that needs a high error rate, such as 5 of 5. With hundreds, less than a tenth is enough.
 */
#include "core/mesh/mesh.h"
#include "core/mesh/requests.h"

#define ARM_MIN_REQUESTS 20u /* minimum sample size of a baseline */
#define ARM_MIN_ERRORS   5u
#define ARM_ERRORS_PPM   50000u
#define ARM_Z_SCORE      6u
#define ARM_DECAY_FLOOR  200u

uint64_t arm_errors_ppm(const struct mesh_arm *arm);
/* A baseline with fewer than ARM_MIN_REQUESTS requests is padded with successful ones. */
bool arm_is_failing(const struct mesh_arm *arm, const struct mesh_arm *baseline);
/* Halves the counters at the end of a window, unless fewer than ARM_DECAY_FLOOR requests would remain. */
void arm_decay(struct mesh_arm *arm);

/* ---- rolling updates ---- */

/*
 * Evaluates a service's new version by its callers' results during a rolling update, because a health check may pass
 * while every call fails. After at least ROLLOUT_REQUESTS responses, the version fails if its error rate is much higher
 * (see above). That number equals two instances that are ejected after BREAKER_ERRORS each: a single instance may be
 * unhealthy for its own reasons, and the last of three should still run the previous version.
 * src/core/control/placement/version_check.h decides what happens next.
 *
 * Only responses from an instance count, because a connection failure need not be the version's fault.
 */

#define ROLLOUT_REQUESTS 10u

/* Sets the desired version; zero if it is unknown. */
void rollouts_set_version(struct mesh_rollout *r, const struct ulid *version);
void rollouts_record(struct mesh_rollout *r, const struct ulid *version,
                     const struct request *request);
void rollouts_evaluate(struct mesh_rollout *r);
/* Decays both arms at the end of a window. */
void rollouts_decay(struct mesh_rollout *r);

#endif
