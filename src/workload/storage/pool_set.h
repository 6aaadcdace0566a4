#ifndef KITH_BACKUP_POOL_SET_H
#define KITH_BACKUP_POOL_SET_H
/*
 * The directory of one copy set in the pool (workload/runtime/storage_layout.h).
 *
 * Names that start with a dot and end in one of the suffixes below are working files. They stand next to the volumes,
 * because btrfs renames only within a subvolume.
 */
#include "core/wire/gen/copy.h"
#include "workload/storage/pool.h"

#define POOL_LIVE     "live-"
#define POOL_INCOMING ".incoming" /* a copy that is not complete */
#define POOL_FORMER                                                                                \
    ".former" /* data that have a complete copy elsewhere; the next snapshot deletes them */

#define POOL_LABEL     ".label"    /* a file in a generation: pool_snapshots.h */
#define POOL_NO_PARENT "no-parent" /* a file in the set: the next pass transfers everything */

struct pool_set {
    struct pool pool;
    struct backup_job *job;
    const struct pool_order *order;
    const char *directory;
    struct pool_result result;
};

/* A path in the set's directory. */
char *pool_set_path(struct pool_set *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
char *pool_set_live(struct pool_set *s, const struct ulid *generation);
char *pool_set_snapshot(struct pool_set *s, const struct ulid *id);

/* pool_reserve(), with its warning in the result. */
bool pool_set_reserve(struct pool_set *s, uint64_t bytes);
/* Waits for a task of the set that was killed. The lock is held until the process ends. */
bool pool_set_lock(struct pool_set *s, bool create);

/* DATA/data/_volumes/ID, or the path of a data directory. With a suffix, the working file next to it. */
char *pool_set_place(struct pool_set *s, const struct ulid *volume, const char *suffix);
/* What the link of a volume in the order's generation has after POOL_LINK_PREFIX. */
char *pool_set_target(struct pool_set *s, const struct ulid *volume);
/* Removes a data directory's link if it leads into this set, so that no later instance starts on former data. */
void pool_set_vacate(struct pool_set *s, const char *directory);
/* On a host that is not the home: vacates the data directories, and removes other links to data that are gone. */
void pool_set_unlink(struct pool_set *s);
/* Lets services reach their data directories in the order's generation. */
bool pool_set_open_passage(struct pool_set *s);

/* Deletes the snapshots other than the order's own and those that it keeps. */
void pool_set_prune(struct pool_set *s);
/* Deletes what a plain pool keeps for the next snapshot of the home, and what an interrupted task has left. */
bool pool_set_drop_mirror(struct pool_set *s);
/* Deletes the generations that have nothing to lose, and counts the others but the order's own as `aside`. */
bool pool_set_tidy(struct pool_set *s);

#endif
