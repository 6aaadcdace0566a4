#ifndef KITH_BACKUP_EXPIRY_H
#define KITH_BACKUP_EXPIRY_H
/*
 * Removes old backups after a new one, by `restic forget`.
 *
 * restic keeps the snapshots with the latest dates. If some are dated after the new one, either their clock was ahead
 * or this one is behind. A host cannot always tell which, so they stay, and do not count against the policy.
 *
 * The backups in a database's window stay too, because each has WAL that no other has (wal_chain.h).
 */
#include "workload/storage/restic.h"

/* Call before the backup. It saves expiry_run() from listing the repository again, unless dates are out of order. */
bool expiry_prepare(struct backup_job *job, const struct restic_snapshots *all);
/* Applies the order's policy to the snapshots of its slot and of secrets, and prunes if it asks for that. */
bool expiry_run(struct restic *r);

#endif
