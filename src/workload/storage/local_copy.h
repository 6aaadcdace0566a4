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
#include "workload/storage/backup_job.h"

/* A live pass, while the service runs. Set `strict` if no pass follows, so that a file that cannot be copied is an
 * error. */
bool local_copy_update(struct backup_job *job, bool strict);
/* The final pass, while the service is paused. */
bool local_copy_complete(struct backup_job *job);
bool local_copy_remove(struct backup_job *job);

/* ---- one directory, also for other copies ---- */

struct local_copy_pass {
    struct backup_job *job;
    bool live, strict;
    bool reflinks;   /* the copy shares the blocks of files; cleared once that fails */
    bool patches;    /* use local_copy_patch(); not for a live pass */
    int64_t since_s; /* files that have changed since then are copied */
    /* Renaming a directory changes no time of its files. So `directories` receives the identity of each one, and
     * those that `known` lacks are copied in full. `known` is from the previous pass, even if that was partial. */
    struct buf *directories;
    struct bytes known;
    const char *directories_file; /* instead of those two: keeps the list between processes */
    const char *const *excluded;  /* as for tree_scan_is_excluded(), at most 4 */
    /* Called with the number of bytes about to be copied. To abort, it sets the job's error and returns false. */
    bool (*reserve)(void *arg, uint64_t bytes);
    void *arg;
    /* Results: */
    bool partial;   /* a file could not be copied */
    uint64_t bytes; /* to copy, for the last directory */
};

/* Returns the `since_s` for later passes, if a live pass starts now and is not partial. */
int64_t local_copy_stamp(void);
bool local_copy_directory(struct local_copy_pass *p, const char *path, const char *copy);

/* Gives the earlier copy `name` the contents and times of the regular file `from`, by writing only the blocks that
 * differ. Neither may be in use. Returns false if it has to be copied whole: after an error, if it is small, or if one
 * of them has hard links. It takes less than half the time of `rsync --inplace --no-whole-file`, which computes
 * checksums of both files, and would write through hard links. */
bool local_copy_patch(int from, int directory, const char *name);

#endif
