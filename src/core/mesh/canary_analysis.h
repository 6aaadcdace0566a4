#ifndef KITH_MESH_ARMS_H
#define KITH_MESH_ARMS_H
/*
 * Decides whether callers get significantly worse results with one version of a service than with another. The test
 * runs every few requests for hours, so any result that is possible by chance will eventually occur.
 *
 *   much worse    the error rate is more than twice the other version's plus ARM_ERRORS_PPM
 *   significant   there are at least ARM_ERRORS errors, and the two rates differ by ARM_SURE standard deviations of the
 *                 difference between two such samples of one version
 *
 * With few requests that needs a high error rate, such as 5 of 5. With hundreds, less than a tenth is enough.
 */
#include "core/mesh/mesh.h"
#include "core/mesh/requests.h"

#define ARM_REQUESTS   20u /* too few to say what is usual */
#define ARM_ERRORS     5u
#define ARM_ERRORS_PPM 50000u
#define ARM_SURE       6u
#define ARM_KEPT       200u

uint64_t arm_errors_ppm(const struct mesh_arm *arm);
/* Where `beside` has too few requests it is taken to have had ARM_REQUESTS. */
bool arm_fails(const struct mesh_arm *arm, const struct mesh_arm *beside);
/* A window is over: what was before counts half, but where that would leave less than ARM_KEPT. */
void arm_fade(struct mesh_arm *arm);

/* ---- rolling updates ---- */

/*
 * Evaluates a service's new version by its callers' results during a rolling update, because a health check may pass
 * while every call fails. After at least ROLLOUT_REQUESTS responses, the version fails if its error rate is much higher
 * (see above). That number equals two instances that are ejected after STANDING_ERRORS each: a single instance
 * may be unhealthy for its own reasons, and the last of three should still run the previous version.
 * src/core/control/placement/version_check.h decides what happens next.
 *
 * Only an instance's own responses count. That it is unreachable from this host says nothing about its version.
 */

#define ROLLOUT_REQUESTS 10u

/* The version that is wanted; zero: nobody knows. */
void rollouts_take(struct mesh_rollout *r, const struct ulid *version);
void rollouts_note(struct mesh_rollout *r, const struct ulid *version, const struct request *what);
void rollouts_evaluate(struct mesh_rollout *r);
/* A window is over, as for trials. */
void rollouts_fade(struct mesh_rollout *r);

#endif
