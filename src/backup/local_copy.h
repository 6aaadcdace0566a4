#ifndef KITH_BACKUP_LOCAL_COPY_H
#define KITH_BACKUP_LOCAL_COPY_H
/*
 * The copy of a slot's data that restic reads. It is brought up to date while the service runs, and once more while
 * that is paused. So the pause depends on what has changed, and not on the size of the data or on the network.
 *
 * rsync skips a file whose size and time are unchanged, but a write through mmap to a page that is already dirty
 * changes neither. So each pass copies every file that has changed since the start of the last live pass. A live pass
 * also flushes these files, which makes the kernel notice the next write to them.
 */
#include "backup/backup_job.h"

/* While the service runs. `strict`: no pass follows, so a file that cannot be copied is a failure. */
bool local_copy_update(struct backup_job *job, bool strict);
/* While it is paused. */
bool local_copy_complete(struct backup_job *job);

#endif
