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

/* DATA/data/_volumes/ID, or DATA/data/NAME for the name of a data directory. In mem. NULL: the name is invalid. */
char *storage_volume_path(struct arena *mem, const char *data, const struct ulid *id,
                          struct bytes directory);

/* The file of a blob. `data` is the daemon's directory, and the digest is valid. In mem. */
char *storage_blob_path(struct arena *mem, const char *data, struct bytes digest);

/* Release 436b2a3 left images, containers and their data open to all users of the host. This closes them. */
void storage_restrict(const char *data);

/* ---- the pool ---- */

/*
 * Where a host stores volumes with standby copies (core/control/catalog/copy_rows.h). kith-backup writes all of it.
 *
 *     DATA/data/_pool.img             a btrfs file system; absent if DATA is on btrfs itself, or the pool is plain
 *     DATA/data/_pool/                its mount point
 *         SET/live-GENERATION/ID/     a writable subvolume, with a directory for each volume of the set
 *         SET/snap/SNAPSHOT/d/        a complete read-only snapshot
 *         SET/incoming/               a snapshot that is being received
 *         SET/mirror/, SET/draft/     only in a plain pool (workload/storage/pool_plain.h), which has the file .plain
 *         replaced/REQUEST.SLOT/      the data that a restore has replaced
 *     DATA/data/_volumes/ID           on the home, a symbolic link to the volume in the pool
 *     DATA/data/SERVICE/0             the same for a data directory
 *
 * A plain process reaches its data directory through that link, so the pool, the sets and the generations have
 * POOL_PASSAGE. Everything else in them is closed to other users.
 */

#define POOL_DIRECTORY   "_pool"
#define POOL_IMAGE       POOL_DIRECTORY ".img"
#define POOL_PASSAGE     0711
#define POOL_LINK_PREFIX "../" POOL_DIRECTORY "/"

struct pool_space {
    uint64_t size;
    uint64_t left;        /* what can still be written; uncommitted writes have taken their space */
    uint64_t headroom;    /* the pool is enlarged when less is left */
    uint64_t metadata;    /* the size of the chunks for metadata; 0: unknown */
    uint64_t unallocated; /* in no chunk yet */
};

/* Measures the btrfs file system at this path. False with errno, also if no btrfs is mounted there. */
bool pool_layout_measure(const char *root, struct pool_space *ret);

/* The target of a link into the pool, after POOL_LINK_PREFIX. In mem. NULL: the path is no such link. */
const char *pool_layout_target(const char *path, struct arena *mem);

/* The path in the pool if it is such a link, else the path itself: for callers that follow no other links. */
const char *pool_layout_follow(const char *path, struct arena *mem);

/* Removes the path if it is such a link. The data stay in the pool. */
void pool_layout_unlink(const char *path);

#endif
