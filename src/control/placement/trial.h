#ifndef KITH_CONTROL_TRIAL_H
#define KITH_CONTROL_TRIAL_H
/*
 * Whether a new version of a service is a good one. The coordinator of the service decides, once for each version that
 * has one before it:
 *
 *   good   as many slots are well with it as were before, and none is on another version
 *   bad    some instance that has it was not well, and no further one got well with it, for the specification's
 *          `rollback`; immediately when no instance of it is healthy and it could not be started or, in a stack,
 *          exited TRIAL_EXITS times
 *
 * A check may pass where every call fails: so whatever was decided, a version is bad, too, when the mesh of some host
 * finds within `rollback` that calls to it fail much more often than to the one before (mesh/rollouts.h).
 *
 * Good versions fail too when their database is out of reach. So calls are no evidence once a host has been lost or has
 * returned during that time, or a dependency was down. The smaller side of a partition never finds a version bad.
 *
 * A version that starts and checks the same process as a good one, or as the first of all, is good at once: who gives a
 * service that is ill another fallback or count keeps it.
 *
 * What is decided is a row of table version. Every peer runs the newest version of a service that is not bad
 * (catalog.h), so going back needs no other command, and a version that a person applied meanwhile is never
 * overwritten. A good one stays good: a service that falls ill later goes back to nothing.
 *
 * As long as a member does not know that table nothing is decided: the change stands where it is.
 */
#include "base/time.h"
#include "control/catalog/catalog.h"
#include "state/turn.h"
#include "wire/gen/client.h"

#define TRIAL_ROLLBACK (5 * KITH_MIN) /* where a specification says nothing */
#define TRIAL_PAUSE                                                                                \
    (10 * KITH_SEC) /* nobody has it for so long: when somebody has again, the time begins again */
#define TRIAL_EXITS 7u /* about 10 s with the backoff of Compose services */
#define TRIALS_MAX  1024u

/* Ends the reason of an instance that waits for its restart. It is untrue of a version that is rolled back. */
#define TRIAL_RESTART_TEXT "; starts again in "

struct context;
struct place;

/* A version that somebody has, and is not well with. */
struct trial {
    struct ulid service, spec;
    uint32_t changed;     /* slots that were well with it */
    struct ulid instance; /* that tries it, */
    uint32_t ends;        /* and how often that had exited when it was first seen */
    kith_time since_us;
    kith_time gone_us; /* since when nobody has it; 0: somebody has */
};

struct trials { /* a zeroed one is valid and empty */
    struct trial *items;
    uint32_t count;
};

void trials_deinit(struct trials *all);
/* For a service that is to run, at its coordinator. *at_us is lowered to when to come again. */
void trial_settle(struct place *place, struct context *c, struct turn *t, const struct service *s,
                  kith_time *at_us);
/* What the mesh of this host says; once a second. */
void trial_called(const struct place *place, struct context *c, struct turn *t,
                  const struct mesh_status *status);

#endif
