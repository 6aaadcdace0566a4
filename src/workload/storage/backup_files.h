#ifndef KITH_BACKUP_FILES_H
#define KITH_BACKUP_FILES_H
/*
 * Lists and restores single files and directories of a backup, while the service runs.
 *
 * A restore downloads next to the data, and then exchanges one directory entry, without following a link that the
 * service has made. What it replaces is kept in DATA/data/_backups/.files/REQUEST.
 */
#include "workload/storage/backup_job.h"

/* Appends a backup_file_list with the entries of a directory, or with the file itself. */
bool backup_files_list(struct backup_job *job, struct buf *out);
/* Appends a `done`. */
bool backup_files_restore(struct backup_job *job, struct buf *out);

#endif
