#ifndef KITH_BACKUP_HISTORY_H
#define KITH_BACKUP_HISTORY_H
/*
 * Decides whether a backup may be written, and whether older ones may then expire. The evidence is in the labels of the
 * snapshots (restic.h), so it outlives hosts, services and clusters:
 *
 *     cluster:ID         the cluster that made it. The repository belongs to that of the last snapshot
 *     origin:ID          if that cluster was restored, the id that it shares with the original
 *     takeover:MS        when that cluster took the realm over. The realm's other cluster needs a later one to write
 *     serial:N           orders the snapshots without relying on clocks
 *     bytes:PART:N       the total length of a part's files, without the WAL of wal_chain.h
 *     allocated:N        the disk space of all parts
 *     emptied:SNAPSHOT   a part has lost most of its data since that snapshot
 *     reverted:SNAPSHOT  the data are from a disk that has not seen that snapshot, as after the rollback of a VM
 *
 * The last two suspend the expiry. Each backup inherits them, until an operator accepts the data.
 */
#include "workload/storage/restic.h"

/* Fails if the repository belongs to another cluster, unless the order adopts it, or if a snapshot is unreadable. */
bool backup_history_check_owner(struct backup_job *job, const struct restic_snapshots *all);
/* Sets job->result.plan. Fails as above, or if the last backup is of other data and the order does not allow that. */
bool backup_history_plan(struct backup_job *job, const struct restic_snapshots *all);
/* Measures the parts in `directory`, and sets job->result.suspension. Returns the new labels, with commas. Call
 * it after wal_saving_describe(). */
const char *backup_history_make_labels(struct backup_job *job, const char *directory);
/* Returns the disk space that a snapshot's data took, or 0 if that is unknown. */
uint64_t backup_history_allocated_bytes(const struct restic_snapshot *s);
/* Reads the labels `emptied` and `reverted`. */
struct backup_suspension backup_history_read_suspension(const struct restic_snapshot *s,
                                                        struct arena *mem);

#endif
