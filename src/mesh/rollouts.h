#ifndef KITH_MESH_ROLLOUTS_H
#define KITH_MESH_ROLLOUTS_H
/*
 * How callers do with a new version of a service, while it takes the place of the one before: a check may pass where
 * every call fails. Of ROLLOUT_REQUESTS answers or more it fails when it has many more errors (canary_analysis.h). That
 * is two instances that are left out after STANDING_ERRORS each: one may be ill by itself, and of three the last one
 * should still be of the version before. What becomes of it then src/control/placement/trial.h says.
 *
 * Only what an instance answered itself counts: that one cannot be reached from here says nothing of its version.
 */
#include "mesh/requests.h"

#define ROLLOUT_REQUESTS 10u

/* The version that is wanted; zero: nobody knows. */
void rollouts_take(struct mesh_rollout *r, const struct ulid *version);
void rollouts_note(struct mesh_rollout *r, const struct ulid *version, const struct request *what);
void rollouts_judge(struct mesh_rollout *r);
/* A window is over, as for trials. */
void rollouts_fade(struct mesh_rollout *r);

#endif
