#ifndef KITH_CONTROL_VERSION_CHECK_H
#define KITH_CONTROL_VERSION_CHECK_H
/*
 * Decides whether a new version of a service is good. The service's coordinator decides once for each version that has
 * a predecessor:
 *
 *   good   as many slots are healthy with it as before, and none runs another version
 *   bad    an instance of it was unhealthy, and no further one became healthy, for the specification's `rollback`;
 *          immediately when no instance of it is healthy and it could not be started or, in a stack, exited
 *          VERSION_CHECK_EXITS times
 *
 * A check may pass while every call fails. So, whatever was decided, a version is also bad when the mesh of any host
 * finds within `rollback` that calls to it fail much more often than calls to the previous version
 * (core/mesh/canary_analysis.h).
 *
 * Good versions fail too when their database is out of reach. So calls are no evidence once a host has been lost or has
 * returned during that time, or a dependency was down. The smaller side of a partition never finds a version bad.
 *
 * A version with the same process and checks as a good one, or as the first one, is good immediately. So a change to
 * the fallback or count of an unhealthy service is kept.
 *
 * The verdict is a row of table version. Every host runs the newest version that is not bad (catalog.h), so a rollback
 * needs no further command, and never overwrites a version that a user applied in the meantime. A good version stays
 * good: a service that becomes unhealthy later is not rolled back.
 *
 * While any host does not support that table, nothing is decided, and the update stays where it is.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/client.h"
#include "lib/base/time.h"

#define VERSION_CHECK_ROLLBACK (5 * KITH_MIN) /* where a specification says nothing */
#define TRIAL_PAUSE                                                                                \
    (10 * KITH_SEC) /* nobody has it for so long: when somebody has again, the time begins again */
#define VERSION_CHECK_EXITS 7u /* about 10 s with the backoff of Compose services */
#define CANARIES_MAX        1024u

/* Ends the reason of an instance that waits for its restart. It is untrue of a version that is rolled back. */
#define VERSION_CHECK_RESTART_TEXT "; starts again in "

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

struct canaries { /* a zeroed one is valid and empty */
    struct trial *items;
    uint32_t count;
};

void canaries_deinit(struct canaries *all);
/* For a service that is to run, at its coordinator. *at_us is lowered to when to come again. */
void version_check_settle(struct place *place, struct context *c, struct turn *t,
                          const struct service *s, kith_time *at_us);
/* What the mesh of this host says; once a second. */
void version_check_called(const struct place *place, struct context *c, struct turn *t,
                          const struct mesh_status *status);

#endif
