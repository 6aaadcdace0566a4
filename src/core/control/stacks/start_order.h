#ifndef KITH_CONTROL_START_ORDER_H
#define KITH_CONTROL_START_ORDER_H
/*
 * Implements depends_on, which orders the first start of a version, and a cold start. Unlike `needs`, it never delays a
 * failover or a restart after a crash, and a failing dependency does not affect running instances.
 *
 * A condition is evaluated against the desired version of the dependency, so that an application waits for the
 * migration that was deployed with it.
 */
#include "core/control/catalog/service_status.h"

/* After a host has booted, its instances wait for their dependencies at most this long. */
#define START_ORDER_BOOT_WAIT (2 * KITH_MIN)

/* The first dependency whose condition is not met, or NULL. */
const struct start_dependency *start_order_find_unmet(const struct catalog *c,
                                                      const struct service_spec *spec);

/* The same for a version that has run before. Its migrations have completed, and a later one is not its concern. */
const struct start_dependency *start_order_find_unmet_at_boot(const struct catalog *c,
                                                              const struct service_spec *spec);

/* Whether its target version waits for a migration, directly or through other services that do. */
bool start_order_awaits_migration(const struct catalog *c, const struct service *s);

/* For serving_advance(): the target version, or while that waits for its dependencies, the one that has run last. */
struct ulid start_order_choose_version(const struct catalog *c, const struct state *state,
                                       const struct service *s);

/* The newest version up to this one that has run and was not rolled back. */
struct ulid start_order_find_last_run(const struct state *state, const struct service *s,
                                      struct ulid version);

/* When this cluster last took the service over from another; 0: never. */
int64_t start_order_takeover_ms(const struct catalog *c, const struct service *s);
/* Whether an instance other than `self` (may be NULL) has started with this version since the last restart command,
 * and since that takeover. */
bool start_order_has_begun(const struct catalog *c, const struct service *s,
                           const struct ulid *spec_id, const struct ulid *self);

/* Whether all its desired instances have exited successfully with the applied version. */
bool start_order_has_completed(const struct catalog *c, const struct service *s);
/* The same, but false for a job and for a service that is stopped. */
bool start_order_is_finished_task(const struct catalog *c, const struct service *s);

/* Turning copies on or off keeps the process at first, and restarts it once its volumes are converted. */
bool start_order_awaits_conversion(const struct catalog *c, const struct service_spec *spec);

/* If the service is a migration, an instance of it that runs on a live host; otherwise NULL. `slot` NULL: any slot. */
const struct instance *start_order_running_migration(const struct catalog *c,
                                                     const struct service *s,
                                                     const struct slot *slot);

/* Whether the instance (may be NULL) is a migration that may still be running on a lost host. It is not replaced
 * until that host returns or is forgotten, or the service is restarted by a command. */
bool start_order_is_lost_migration(const struct catalog *c, const struct instance *i);

/* Whether the release for which this migration was to run has ended. It must then not run again, even if the row of its
 * result is gone, as after `kith host rm`. False once a command has restarted it, or this cluster has taken it over. */
bool start_order_is_past_migration(const struct catalog *c, const struct service *s);

/* Whether a migration of this stack runs on a live host. */
bool start_order_is_migrating(const struct catalog *c, struct bytes stack);

/* "to start", "to become healthy" or "to complete". */
const char *start_order_goal_text(enum start_condition condition);

#endif
