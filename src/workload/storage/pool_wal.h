#ifndef KITH_BACKUP_POOL_WAL_H
#define KITH_BACKUP_POOL_WAL_H
/*
 * Applies workload/runtime/postgres_wal.h to the volumes of a generation (pool_set.h), whose path is `live`. For other
 * volumes the functions cost a lookup. A function that returns false has set job->why.
 */
#include "workload/storage/pool.h"

#define POOL_SEALING "sealing" /* in a set: a subvolume that is not complete yet */

/* Like pool_subvolume_snapshot(), but the snapshot has the WAL. Only btrfs makes a writable one. */
bool pool_wal_snapshot(struct pool *p, const char *live, const char *path, bool read_only);
/* Calls `copy` to complete the local copy of a backup's parts (local_copy.h), and adds their WAL. */
bool pool_wal_copy_parts(struct backup_job *job, bool (*copy)(struct backup_job *job));

/* Makes new WAL count as a change of the generation. */
bool pool_wal_update(struct backup_job *job, const char *live);
/* Moves the WAL back into volumes whose server has not done that. One that is in use is only mirrored. */
bool pool_wal_settle(struct backup_job *job, const char *live);
/* pool_wal_give_up() for a generation that is about to be replaced. */
bool pool_wal_give_up_all(struct backup_job *job, const char *live);
/* Fails if a volume has lost its WAL. */
bool pool_wal_check(struct backup_job *job, const char *live);
/* Deletes the WAL of a generation that is about to be deleted, or of one volume in it. `volume` may be NULL. */
bool pool_wal_delete(struct backup_job *job, const char *live, const struct ulid *volume);

/* For the named volume whose directory is `path`, while no server runs. They grow the pool, and fail if the WAL still
 * cannot be moved back. The second accepts lost WAL. The third is for files that are about to be replaced, and also
 * accepts unreadable WAL. */
bool pool_wal_move_back(struct backup_job *job, const char *path);
bool pool_wal_salvage(struct backup_job *job, const char *path);
bool pool_wal_give_up(struct backup_job *job, const char *path);

#endif
