#ifndef KITH_BACKUP_RESTORING_H
#define KITH_BACKUP_RESTORING_H
/* The tasks that read a repository, and the replacement of the data. proto/backup.toml describes them. */
#include "workload/storage/restic.h"

/* Downloads a snapshot next to the current data. Its parts (the data directory and the volumes) must be exactly the
 * service's, so that no restore is partial. A database's WAL is replayed too, if the order asks (wal_replay.h). */
bool restoring_fetch(struct backup_job *job);
/* Replaces the data with the download. On failure, tries to move the previous data back. */
bool restoring_replace(struct backup_job *job);

/* Opens the repository, and returns the snapshot that the order selects, or NULL. */
const struct restic_snapshot *restoring_choose(struct restic *ret, struct backup_job *job);

/* How the sparse files of a snapshot keep their holes. */
struct holes_plan {
    const char *flag;      /* for `restic restore`, or NULL */
    bool must_dig;         /* with sparse_files_dig_holes(), after the download */
    uint64_t needed_bytes; /* to download the whole snapshot */
};

bool restoring_plan_holes(struct holes_plan *ret, struct restic *r,
                          const struct restic_snapshot *s);

/* Appends a snapshot_list. */
bool restoring_list(struct backup_job *job, struct buf *out);
/* Reads the newest backup of the secrets, if there is one, into job->result. */
bool restoring_read_secrets(struct backup_job *job);

#endif
