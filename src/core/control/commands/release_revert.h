#ifndef KITH_CONTROL_RELEASE_REVERT_H
#define KITH_CONTROL_RELEASE_REVERT_H
/*
 * Takes a stack back from a failed release, and has the rules that a manual rollback shares with that.
 *
 * Versions are reverted by marking them bad (placement/version_check.h), which cannot overwrite a concurrent command.
 * Data never go back. So migrations do not run again, and a data service stays on an image that has opened its data.
 *
 * `cmd` only collects the writes. Its id is that of the release, which tells them from those of a user.
 */
#include "core/control/commands/cmd_txn.h"
#include "core/control/stacks/release_rows.h"

/* Reverts everything, stops the release's migrations, and stores `r` as failed. */
void release_revert(struct cmd_txn *cmd, struct release_row *r);
/* Only the versions. Repeat it for a failed release: across a partition, another host may have gone on with it. */
void release_revert_versions(struct cmd_txn *cmd, const struct release_row *r);
/* Withdraws the mark of a version that has succeeded on the other side of a partition. */
void release_reinstate_version(struct cmd_txn *cmd, const struct ulid *service,
                               const struct ulid *version);

/* Writes the service's row as the release has it. */
void release_restore_row(struct cmd_txn *cmd, const struct release_row *r,
                         const struct release_service *e, const struct service *s);
/* Stops a migration, and lets the versions of the releases up to `order` start without it. 0: none. */
void release_stop_migration(struct cmd_txn *cmd, const struct service *s, uint64_t order);
/* The same, unless it runs or has completed. */
void release_skip_migration(struct cmd_txn *cmd, const struct service *s, uint64_t order);

bool release_spec_awaits_migration(const struct service_spec *spec);
/* Whether an orphan has visitors, and can serve them beside its successor until that is healthy. */
bool release_orphan_may_overlap(const struct service_spec *spec);
/* Whether `earlier` would take a data service, such as a database, back to another image. That is a service with
 * persistent data that awaits no migration, and whose image is neither built nor shared with a stateless server, or
 * one whose data were upgraded. */
bool release_is_downgrade(const struct state *state, const struct release_row *r,
                          const struct service_spec *current, const struct service_spec *earlier);

#endif
