#ifndef KITH_CONTROL_SERVING_H
#define KITH_CONTROL_SERVING_H
/*
 * Decides the startable and the serving version of each service (catalog/transition.h). Both follow from replicated
 * rows alone, so all hosts agree, and a restarted daemon finds them again.
 *
 *   startable   the target, once its depends_on are met and the services that take over its routes or ports are
 *               healthy; until then the version that has run last
 *   serving     the startable version, unless another one has healthier instances, or still has a route or a port
 *               that an unfinished release moves to another service
 *
 * Only a migration holds back the changes that need no restart. Those must stay possible while a dependency is down,
 * for example to turn on a maintenance page.
 */
#include "core/control/catalog/transition.h"

/* Older hosts apply counts, schedules and changes without a restart at once, so below this level all hosts do. */
#define FEATURE_SERVING 6

/* Updates the services whose own rows have changed and, with `poll`, those that wait for their dependencies. Returns
 * whether a transition has changed. */
bool serving_advance(struct catalog *c, bool poll);

/* Whether the live release has the service's target version, whose migrations have therefore completed. */
bool serving_is_released(const struct catalog *c, const struct service *s);

/* A lower retention deletes data, which a failed release cannot take back. So until the release of a version is live,
 * these keep whatever it or the live release would. The first needs `has_backup`. */
struct backup_retention serving_backup_retention(const struct catalog *c, const struct service *s);
uint32_t serving_snapshot_retention(const struct catalog *c, const struct volume_group *group);
/* If those keep more than the service's target asks for, returns the specification that they follow; else NULL. */
const struct service_spec *serving_find_held_retention(const struct catalog *c,
                                                       const struct service *s, struct arena *mem);
/* Whether updates and migrations are preceded by a snapshot. A release that turns them off still gets its own. */
bool serving_takes_snapshots(const struct catalog *c, const struct volume *v,
                             const struct volume_group *group);
/* Like copy_policy_of(), for the decision to leave the pool. That deletes the snapshots, so it waits too. */
struct copies_spec serving_pool_policy(const struct catalog *c, const struct volume_group *group);

#endif
