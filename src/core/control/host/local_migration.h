#ifndef KITH_CONTROL_LOCAL_MIGRATION_H
#define KITH_CONTROL_LOCAL_MIGRATION_H
/* The host's side of a migration: it starts only after earlier runs have exited, with its snapshots and its lock
 * (stacks/migration_lock.h). Restarts after a failed exit keep the lock. */
#include "core/control/host/local_instance.h"

/* For PHASE_IDLE, when the other preconditions are met. Always false for other services. An instance whose work
 * another one has completed ends here with that result. */
bool local_migration_must_wait(struct local_instances *locals, struct context *c, struct turn *t,
                               struct local_instance *i);
/* Of two concurrent deploys, the one that loses may win the migration's row until the newest release repairs it. A run
 * meanwhile would discard the result of that release, and apply older code to its schema. */
bool local_migration_is_superseded(const struct turn *t, const struct service *s,
                                   const struct local_instance *i);
/* Call before publishing an instance that has ended. */
void local_migration_unlock(struct local_instance *i);
/* Whether the instance's row has to stay, as the proof that the lock is free. */
bool local_migration_was_last_holder(const struct turn *t, const struct local_instance *i);

#endif
