#ifndef KITH_RUNTIME_WAL_MIRROR_H
#define KITH_RUNTIME_WAL_MIRROR_H
/*
 * Copies a pg_wal directory that PostgreSQL may be writing to. Only the pages that differ are written, so a mirror on
 * btrfs shares the rest with its snapshots.
 *
 * A segment has its own name in the mirror once it is complete and on disk, and is not read again. Until then the name
 * ends in WAL_OPEN. The functions take descriptors of directories, and return false with errno.
 */
#include "workload/runtime/postgres_files.h"

struct wal_mirror {
    int source, target;
    uint64_t needed_lsn; /* the target must have the segments from here on */
    bool is_continuous;  /* it also gets the older ones that continue those that it has */
    /* The target is a btrfs snapshot that will be sent. A new inode there could have the number and the generation of
     * another one in the next snapshot, which breaks `btrfs receive`. So only spare files are filled. */
    bool keeps_inodes;
    struct arena *mem;
};

/* Fails with ESTALE if a segment was recycled meanwhile, or no spare file is left. Another attempt may succeed. */
bool wal_mirror_update(const struct wal_mirror *m);
/* Creates empty files for the next segments, for an update with `keeps_inodes` of a snapshot of the target. */
bool wal_mirror_add_spares(const struct wal_mirror *m);
/* Deletes the segments that end before `lsn`. */
bool wal_mirror_prune(int dir, uint64_t lsn, struct arena *mem);

/* Makes a mirror a valid pg_wal. */
bool wal_mirror_complete(int dir, struct arena *mem);
/* The reverse. The server may still change the segments from `lsn` on. */
bool wal_mirror_reopen(int dir, uint64_t lsn, struct arena *mem);
/* Copies the last segment of a stopped server as a complete one, if it ends with a switch. A recovery would begin the
 * next one, and recycle this one at once. */
bool wal_mirror_add_switched(const struct wal_mirror *m);
/* Fills the empty `target` with whole, durable copies of the files of a pg_wal or a mirror that nothing writes to. */
bool wal_mirror_copy_files(const struct wal_mirror *m);

#endif
