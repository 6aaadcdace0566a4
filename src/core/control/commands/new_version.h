#ifndef KITH_CONTROL_NEW_VERSION_H
#define KITH_CONTROL_NEW_VERSION_H
/*
 * Creates a new version of an existing service, like a new revision of a Kubernetes Deployment: from a new
 * specification or, for `kith service rollback`, from an earlier one.
 *
 * The applied version is the one that a command set last. The running version, service.row.spec, differs from it after
 * an automatic rollback (core/control/placement/version_check.h).
 */
#include "core/control/commands/cmd_txn.h"

bool new_version_specs_equal(const struct service_spec *a, const struct service_spec *b);
/* Returns `spec` with the properties that a service keeps across versions: its current name, its data directory, its
 * user id, and its autoscaled size (resize.h). Lists are shared with `spec`. */
struct service_spec new_version_inherit(struct cmd_txn *cmd, const struct service *s,
                                        const struct service_spec *spec);
/* Whether `spec` equals the service's current specification, apart from the inherited properties. The current
 * specification must be present. */
bool new_version_matches_current(struct cmd_txn *cmd, const struct service *s,
                                 const struct service_spec *spec);
/* Returns the value for service_row.served: 1 + the number of healthy slots, now or before a rollout in progress,
 * whichever is higher. */
uint32_t new_version_health_baseline(const struct cmd_txn *cmd, const struct service *s);
/* Writes `spec` as the new version `spec_id`, and makes it the service's applied version. */
void new_version_apply(struct cmd_txn *cmd, const struct service *s,
                       const struct service_spec *spec, const struct ulid *spec_id);
/* The same for a `spec` that was made from the version `source`. If that awaits the migration of a release, so does
 * the new one, and a failure of the release reverts both. */
void new_version_derive(struct cmd_txn *cmd, const struct service *s, const struct ulid *source,
                        const struct service_spec *spec, const struct ulid *spec_id);
/* Whether a release has written the version or its source, and no release has succeeded with it. */
bool new_version_is_unproven(const struct state *state, struct bytes stack, const struct service *s,
                             const struct ulid *version, struct arena *mem);
/* Going back to older code must not remove the protection of the data. Gives `spec` the backups, copies and snapshots
 * of the service's target version, unless they are invalid for it or mean fewer copies. An unproven version gives only
 * its additions, because a lower retention would delete backups. Returns whether `spec` has changed. */
bool new_version_keep_protection(const struct catalog *c, struct service_spec *spec,
                                 const struct service *s, struct arena *mem);
/* Gives `spec` what `from` adds to its protection, but none of the settings that `from` changes. `data.sync` is no
 * such addition: it restarts the process, and the image may not support it. */
bool new_version_keep_additions(const struct catalog *c, struct service_spec *spec,
                                const struct service_spec *from, struct arena *mem);
/* Applies `version` again or, if that is zero, the newest earlier version that differs from the running one and is
 * not marked bad. The count is unchanged. Returns false, with the reason in cmd->text, if that is not possible. For
 * `with_data` see rollback_data.h. After an automatic rollback, `with_data` applies the running version again. */
bool new_version_roll_back(struct cmd_txn *cmd, const struct service *s, const struct ulid *version,
                           bool with_data);
/* Whether new_version_roll_back() would only confirm an automatic rollback, and apply nothing. */
bool new_version_is_rolled_back(const struct service *s, const struct ulid *version);
/* Returns the specification that new_version_roll_back() would apply otherwise, in cmd->mem, or NULL. */
const struct service_spec *new_version_rollback_spec(struct cmd_txn *cmd, const struct service *s,
                                                     const struct ulid *version);

/* Checks that giving the services `ids` these previous versions creates no dependency cycle. Otherwise returns
 * false, and describes the cycle in cmd->text. */
bool new_version_is_acyclic(struct cmd_txn *cmd, const struct service_spec *specs,
                            const struct ulid *ids, uint32_t count);

#endif
