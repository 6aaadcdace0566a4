#ifndef KITH_RUNTIME_STORAGE_LAYOUT_H
#define KITH_RUNTIME_STORAGE_LAYOUT_H
/*
 * Where a host stores named volumes and blobs. kithd writes them and kith-run mounts them.
 *
 *     DATA/data/_volumes/ID/data/   the files of a named volume. ID/ has mode 0700 and is the unit that moves
 *     DATA/data/_blobs/SHA256/blob  a blob, complete and verified
 *
 * No service can have these names, so both are copied by the code that moves the data directories of slots.
 */
#include "lib/base/arena.h"
#include "lib/base/ulid.h"

#define STORAGE_VOLUME_FILES "data"
#define STORAGE_BLOB_FILE    "blob"

/* Returns DATA/data/_volumes/ID or, if `directory` is not empty, DATA/data/DIRECTORY, in `mem`. NULL if that name is
 * invalid. */
char *storage_volume_path(struct arena *mem, const char *data, const struct ulid *id,
                          struct bytes directory);

/* The file of a blob. `data` is the daemon's directory, and the digest is valid. In mem. */
char *storage_blob_path(struct arena *mem, const char *data, struct bytes digest);

/* Restricts the permissions of images, containers and their data, which release 436b2a3 left accessible to all users
 * of the host. */
void storage_restrict_modes(const char *data);

/* ---- the pool ---- */

/*
 * Where a host stores volumes with standby copies (core/control/catalog/copy_rows.h). kith-backup writes all of it. A
 * volume's home is the host with its writable copy.
 *
 *     DATA/data/_pool.img           a btrfs image; absent if DATA is on btrfs, or the pool is plain
 *     DATA/data/_pool/              its mount point
 *         SET/live-GENERATION/ID/   a writable subvolume, with a directory per volume of the set
 *         SET/snap/SNAPSHOT/d/      a complete read-only snapshot
 *         SET/older-SNAPSHOT/ID/    an older snapshot of a standby (workload/storage/pool_older.h)
 *         SET/checksums             only in a plain pool (workload/storage/pool_verify.h)
 *         SET/incoming/             a snapshot that is being received
 *         SET/sealing/              a snapshot that is getting its WAL (workload/storage/pool_wal.h)
 *         SET/mirror/, SET/draft/   only in a plain pool (workload/storage/pool_plain.h),
 *                                   which has the file .plain
 *         replaced/REQUEST.SLOT/    the data that a restore has replaced
 *     DATA/data/_wal/               outside the pool: see postgres_wal.h and workload/storage/sync_received.h
 *     DATA/data/_volumes/ID         on the home, a symbolic link to the volume in the pool
 *     DATA/data/SERVICE/0           the same for a data directory
 *
 * A plain process reaches its data directory through that link, so the pool, the sets and the generations have
 * POOL_TRAVERSE_MODE. Everything else in them is closed to other users.
 */

#define POOL_DIRECTORY     "_pool"
#define POOL_IMAGE         POOL_DIRECTORY ".img"
#define POOL_TRAVERSE_MODE 0711
#define POOL_LINK_PREFIX   "../" POOL_DIRECTORY "/"

struct pool_space {
    uint64_t size;
    uint64_t left;        /* writable bytes, after subtracting uncommitted writes */
    uint64_t headroom;    /* the pool is enlarged when less is left */
    uint64_t excess;      /* what the pool can give back without having to grow again soon */
    uint64_t metadata;    /* size of the metadata chunks; 0: unknown */
    uint64_t unallocated; /* in no chunk yet */
};

/* Measures the btrfs file system at this path. False with errno, also if no btrfs is mounted there. */
bool pool_layout_measure(const char *root, struct pool_space *ret);

/* Returns the target of a link into the pool, without POOL_LINK_PREFIX, in `mem`. NULL if the path is not such a
 * link. */
const char *pool_layout_target(const char *path, struct arena *mem);

/* Resolves a link into the pool, and returns any other path unchanged. For callers that follow no other links. */
const char *pool_layout_follow(const char *path, struct arena *mem);

/* Removes the path if it is such a link. The data stay in the pool. */
void pool_layout_unlink(const char *path);

#endif
