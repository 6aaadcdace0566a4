#ifndef KITH_CONTROL_VERSION_CHECK_H
#define KITH_CONTROL_VERSION_CHECK_H
/*
 * Decides whether a new version of a service is good. The service's coordinator decides once for each version that has
 * a predecessor:
 *
 *   good   as many slots are healthy with it as before, and none runs another version
 *   bad    an instance of it was unhealthy, and no further one became healthy, for the specification's `rollback`;
 *          immediately when no instance of it is healthy and it could not be started or, in a stack, is in a crash
 *          loop (assessment.h)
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
 * good: a service that becomes unhealthy later is not rolled back, unless its release fails.
 *
 * While any host does not support that table, nothing is decided, and the update stays where it is.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/client.h"
#include "lib/base/time.h"

#define ROLLBACK_DEFAULT_TIMEOUT (5 * KITH_MIN) /* default of `rollback` */
/* If no instance tries the version for this long, its rollback timer restarts. */
#define ROLLBACK_IDLE_RESET (10 * KITH_SEC)
#define ROLLBACK_TIMERS_MAX 1024u

struct context;
struct instance;
struct scheduler;

/* The rollback timer of a version that an instance runs without being healthy. */
struct rollback_timer {
    struct ulid service, spec;
    uint32_t max_healthy; /* the most slots that have been healthy with this version */
    kith_time since_us;
    kith_time idle_since_us; /* since when no instance tries the version; 0 while one does */
};

struct rollback_timers { /* zero-initialize for an empty set */
    struct rollback_timer *items;
    uint32_t count;
};

void rollback_timers_deinit(struct rollback_timers *timers);
/* Called by the coordinator of an active service. Lowers *at_us to the next deadline. */
void version_check_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t,
                             const struct service *s, kith_time *at_us);
/* Marks the current version bad before it has started. Returns false, and does nothing, if it has a verdict or no
 * predecessor, or if its automatic rollback is off. */
bool version_check_reject(struct context *c, struct turn *t, const struct service *s,
                          const char *why);
/* Marks the current version bad, because of what has happened to that instance. */
void version_check_roll_back(struct context *c, struct turn *t, const struct service *s,
                             const struct instance *i);
/* The specification's `rollback`, or the default if that is unset or off. */
kith_time version_check_timeout_us(const struct service_spec *spec);
/* Whether a host was lost or has returned, or a dependency was down, since that time of the wall clock. */
bool version_check_had_outage(const struct scheduler *scheduler, const struct catalog *c,
                              const struct turn *t, const struct service_spec *spec,
                              kith_time since_wall_us);
/* Rolls back new versions that this host's mesh reports as bad. Called once a second. */
void version_check_on_mesh_status(const struct scheduler *scheduler, struct context *c,
                                  struct turn *t, const struct mesh_status *status);
/* Writes the verdict on the version in effect. Returns false if this host cannot write now. */
bool version_check_put_verdict(struct context *c, struct turn *t, const struct service *s,
                               struct version_row row);

#endif
