#ifndef KITH_CONTROL_MIGRATION_LOCK_H
#define KITH_CONTROL_MIGRATION_LOCK_H
/*
 * Keeps a migration from running on two hosts. Its lock is one run grant (services/run_grants.h) under the id of the
 * service, which each run takes over from the last by compare-and-swap. Unlike a lease it never expires, because an
 * isolated host may still reach the database. The holder frees it by publishing a higher attempt in its instance's row.
 *
 * Two voters have no majority once one is down, and must still deploy. They then run without the lock, and depends_on
 * keeps the migration on the side of its database.
 */
#include "core/control/catalog/catalog.h"

/* False for other services, for a migration with several replicas, and below FEATURE_RELEASES. */
bool migration_lock_applies(const struct service *s);
/* Zeroed if the lock was never taken. */
struct job_run migration_lock_read(const struct state *state, const struct ulid *service);
/* Whether the holder may be running the migration, or may yet start it. After `kith restart`, a lost host does not
 * count. */
bool migration_lock_is_held(const struct catalog *c, const struct service *s,
                            const struct job_run *lock);
/* Whether the migration may run although no majority can grant the lock. */
bool migration_lock_is_waived(const struct catalog *c, const struct service *s);
/* Whether a lost host holds the lock. */
bool migration_lock_is_lost(const struct catalog *c, const struct state *state,
                            const struct service *s);
/* Whether the migration stays placed on a lost host, because it may be running there. */
bool migration_lock_pins_slot(const struct catalog *c, const struct state *state,
                              const struct service *s);

#endif
