#ifndef KITH_RUNTIME_POSTGRES_WAL_H
#define KITH_RUNTIME_POSTGRES_WAL_H
/*
 * Keeps the WAL of a running PostgreSQL outside the pool, where a commit costs one flush instead of three or four.
 *
 *     VOLUME/postgres              struct postgres_layout. Without this file, the volume is an ordinary one
 *     VOLUME/data/PGDATA/pg_wal    a link to POSTGRES_WAL_MOUNT. PostgreSQL refuses to start while that is missing
 *     VOLUME/wal/                  the mirror (wal_mirror.h), which is exchanged with that link atomically
 *     DATA/data/_wal/NAME/wal/     the WAL. NAME is the set, the generation and the volume
 *
 * kith-run moves the WAL out before the server starts, and back when it has exited. After a power loss it stays
 * outside until the next start. Each snapshot is sealed, which makes it an ordinary data directory, as after a crash.
 *
 * Every step may be interrupted and repeated. A function that returns false has appended the reason to `why`.
 */
#include "core/wire/gen/run.h"
#include "lib/base/buf.h"

#include <sys/types.h>

#define POSTGRES_WAL_MOUNT     "/.kith/wal"
#define POSTGRES_WAL_DIRECTORY "_wal"
#define POSTGRES_WAL_MIRROR    "wal"
/* The old segments that a mirror keeps for backups take at most this share of the disk, and none of a full one. */
#define POSTGRES_WAL_KEPT_DIVISOR 10

struct postgres_wal {
    /* Set by the caller: */
    const char *data; /* the daemon's directory */
    struct arena *mem;
    struct buf *why;
    /* Set by postgres_wal_open(): */
    int volume; /* locked */
    bool has_layout;
    struct postgres_layout layout;
};

/* Waits for the lock of the volume whose directory is `path`, and reads its layout. Close it also after a failure. */
bool postgres_wal_open(struct postgres_wal *w, const char *path);
/* The same without the lock, for a caller that changes neither the layout nor the mirror. */
bool postgres_wal_peek(struct postgres_wal *w, const char *path);
bool postgres_wal_has_layout(const char *path, struct arena *mem);
void postgres_wal_close(struct postgres_wal *w);
/* Opens the data directory at `pgdata` in the directory of a volume, or of its snapshot. Returns -1 with errno. */
int postgres_wal_open_pgdata(int volume, struct bytes pgdata, struct arena *mem);
/* The directory with the WAL. It is mounted at POSTGRES_WAL_MOUNT. */
const char *postgres_wal_path(const struct postgres_wal *w);
/* Whether pg_wal is the link. It is not if the user has a link of their own, or initdb has ignored the directory. */
bool postgres_wal_is_outside(const struct postgres_wal *w);

/* Prepares the start of a server, which may have to run initdb first. `uid` and `gid` are those of its container. The
 * WAL counts as in use until *ret_lock is closed. */
bool postgres_wal_move_out(struct postgres_wal *w, const struct postgres_layout *layout, uid_t uid,
                           gid_t gid, int *ret_lock);
/* It also counts as in use while this process runs, in case its kith-run is killed. */
void postgres_wal_record_server(const struct postgres_wal *w, pid_t pid);
bool postgres_wal_is_in_use(const struct postgres_wal *w);
/* Makes the volume an ordinary one. Fails if the WAL is in use, or missing. */
bool postgres_wal_move_back(struct postgres_wal *w);
/* Like postgres_wal_move_back(), for retained data that are about to be read. Lost WAL is no failure: pg_wal stays a
 * dangling link, and the mirror becomes the directory pg_wal.TIME of the volume. */
bool postgres_wal_salvage(struct postgres_wal *w);
/* The same for data that are about to be replaced. Unreadable WAL counts as lost, and stays outside under a name that
 * ends in .damaged.TIME. */
bool postgres_wal_give_up(struct postgres_wal *w);
bool postgres_wal_set_keeping(struct postgres_wal *w, bool keeps_wal);

/* Brings the mirror up to date, and prunes it. */
bool postgres_wal_update_mirror(struct postgres_wal *w);
/* Deletes the mirror's segments before `lsn` that the server no longer needs. The WAL must be outside. */
bool postgres_wal_prune_mirror(const struct postgres_wal *w, uint64_t lsn);

enum postgres_copy {
    POSTGRES_COPY_BTRFS, /* a writable snapshot of the volume's directory */
    POSTGRES_COPY_PLAIN, /* a copy of it, whose files may have other links */
    POSTGRES_COPY_FILES, /* a copy of only its files */
};

/* Seals a copy that was made after postgres_wal_update_mirror(). Sets errno to ESTALE if the server has outrun it, so
 * that another copy may succeed. */
bool postgres_wal_seal(struct postgres_wal *w, const char *path, enum postgres_copy kind);

#endif
