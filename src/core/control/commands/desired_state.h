#ifndef KITH_CONTROL_DESIRED_STATE_H
#define KITH_CONTROL_DESIRED_STATE_H
/*
 * Commands that set the desired state of a service (running, stopped or removed): its creation, `kith stop` and `kith
 * service rm`.
 *
 * A removed service is deleted by its coordinator, the host that schedules it, when none of its instances runs
 * (placement/removal.h). With `force`, the host that receives the command deletes the rows immediately, which depends
 * on no other host and on nothing in these rows; the instances stop when their hosts receive the change. With `purge`,
 * the data is dropped as by `kith instance data --remove`, each directory once its instance has exited.
 */
#include "core/control/commands/cmd_txn.h"

/* Returns a higher value for service_row.restart_stamp, which restarts the service's instances. The value derives
 * from the command id, so every host computes the same. */
uint64_t desired_state_restart_stamp(const struct cmd_txn *cmd, const struct service *s);
void desired_state_set(struct cmd_txn *cmd, const struct ulid *id, enum desired desired);
void desired_state_add_service(struct cmd_txn *cmd, const struct service_spec *spec,
                               const struct ulid *id, const struct ulid *spec_id,
                               enum desired desired);

/* Also deletes the services that a partition has created under the same name. */
void desired_state_remove(struct cmd_txn *cmd, struct ulid id);
/* Deletes the service's rows as `force` does, even if other services need it. */
void desired_state_force_remove(struct cmd_txn *cmd, const struct service *s);
/* Stops or removes a service, and with `cascade` its dependents. Returns false, with the reason in cmd->text, if
 * dependents prevent that. */
bool desired_state_stop_or_remove(struct cmd_txn *cmd, const struct service *s,
                                  const struct change *request);
/* Applies `force` and `purge` to a name or id that has no valid service. Returns false if there is nothing to
 * remove. */
bool desired_state_remove_leftovers(struct cmd_txn *cmd, const struct change *request);

#endif
