#ifndef KITH_BACKUP_POOL_SET_H
#define KITH_BACKUP_POOL_SET_H
/*
 * The directory of one copy set in the pool, the host's storage with snapshots (workload/runtime/storage_layout.h). A
 * copy set is a group of volumes that share one subvolume, so that one snapshot captures them all. A generation is one
 * writable version of that subvolume, and the home is the host that has the current one. `order` is kithd's request.
 *
 * Names that start with a dot and end in one of the suffixes below are working files. They are stored next to the
 * volumes, because btrfs renames only within a subvolume.
 */
#include "core/wire/gen/copy.h"
#include "workload/storage/pool.h"

#define POOL_LIVE     "live-"
#define POOL_INCOMING ".incoming" /* a copy that is not complete */
/* Data that has a complete copy elsewhere. The next snapshot deletes it. */
#define POOL_RETIRED ".former"

#define POOL_LABEL          ".label"    /* a file in a generation: pool_snapshots.h */
#define POOL_NO_PARENT      "no-parent" /* a file in the set: the next transfer is a full one */
#define POOL_SENT           "sent"      /* a link in the set: pool_set_record_sent() */
#define POOL_INCOMING_SAVED "incoming-saved" /* a directory in the set: pool_transfer.h */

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
char *pool_set_live_path(struct pool_set *s, const struct ulid *generation);
char *pool_set_snapshot_path(struct pool_set *s, const struct ulid *id);
/* For a transfer: the order's snapshot, and the directory that receives it. */
char *pool_set_transferred_path(struct pool_set *s);
const char *pool_set_incoming_name(const struct pool_set *s);

/* Calls `run` for each order of the batch, and collects the results. */
bool pool_set_run_batch(struct pool_set *s, void (*run)(struct pool_set *one, void *arg),
                        void *arg);

/* Returns the path of the newest snapshot of a pass, or NULL. */
const char *pool_set_find_newest_snapshot(struct pool_set *s);

/* pool_reserve(), with its warning in the result. */
bool pool_set_reserve(struct pool_set *s, uint64_t bytes);
/* Fails a pass because of pool_measure_margin(). Returns false. */
bool pool_set_refuse_copy(struct pool_set *s);
/* Waits for the set's lock, which a killed task may still hold. It is held until this process exits. */
bool pool_set_lock(struct pool_set *s, bool create);

/* DATA/data/_volumes/ID, or the path of a data directory. With a suffix, the working file next to it. */
char *pool_set_volume_path(struct pool_set *s, const struct ulid *volume, const char *suffix);
/* Returns the link target for a volume in the order's generation, without POOL_LINK_PREFIX. */
char *pool_set_target(struct pool_set *s, const struct ulid *volume);
/* Whether `path` is the link to that target. */
bool pool_set_is_linked(struct pool_set *s, const struct ulid *volume, const char *path);
/* Makes it that link. A directory at the path is retained under another name. */
bool pool_set_link(struct pool_set *s, const struct ulid *volume, const char *path);
/* Removes a data directory's link if it points into this set, so that no later instance starts on outdated data. */
void pool_set_unlink_dir(struct pool_set *s, const char *directory);
/* On a host that is not the home: removes the links of the data directories, and dangling links into this set. */
void pool_set_remove_links(struct pool_set *s);
/* Lets services reach their data directories in the order's generation. */
bool pool_set_allow_traversal(struct pool_set *s);

/* Records that a standby cluster will have the order's snapshot, or else still has `parent`. Its report may arrive much
 * later, and a snapshot that was deleted meanwhile would make its copy count as diverged. */
void pool_set_record_sent(struct pool_set *s, const struct ulid *parent);
/* Deletes all snapshots except order->snapshot, those in order->keep, and with order->for_realm those two. */
void pool_set_prune_snapshots(struct pool_set *s);
/* Deletes a plain pool's mirror (pool_mirror.h), and the draft of an interrupted task. */
bool pool_set_drop_mirror(struct pool_set *s);
/* Deletes the other generations that are superseded, empty or unchanged. The rest are retained, and counted in
 * result.aside. */
bool pool_set_prune_generations(struct pool_set *s);

#endif
