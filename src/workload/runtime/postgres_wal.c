#include "workload/runtime/postgres_wal.h"

#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "lib/os/procfs.h"
#include "lib/os/spawn.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/postgres_config.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"
#include "workload/runtime/wal_mirror.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LAYOUT          "postgres"
#define LAYOUT_MAX      4096
#define SERVER          "server" /* next to the WAL: the process that uses it */
#define PG_WAL          "pg_wal"
#define DIRECTORY       (O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define UPDATE_ATTEMPTS 5

static bool fail_wal(const struct postgres_wal *w, const char *what)
{
    int error = errno;

    buf_printf(w->why, "cannot %s: %s", what,
               error == ESTALE ? "PostgreSQL recycles it faster than it is copied"
                               : strerror(error));
    errno = error;
    return false;
}

static bool close_after(int fd, bool ok)
{
    int error = errno;

    if (fd >= 0)
        close(fd);
    errno = error;
    return ok;
}

/* Also valid in a child process. */
static const char *path_in(const struct postgres_wal *w, int dir, const char *name)
{
    return arena_printf(w->mem, "/proc/%d/fd/%d/%s", (int)getpid(), dir, name);
}

static bool remove_tree(const char *path)
{
    struct spawn_plan rm = {
        .argv = (const char *[]){"rm", "-rf", "--one-file-system", "--", path, NULL},
        .sets_mask = true};

    if (unlink(path) == 0 || errno == ENOENT || rmdir(path) == 0)
        return true;
    (void)spawn_run(&rm);
    return rmdir(path) == 0 || errno == ENOENT;
}

/* ---- the layout ---- */

static const char *holder_path(const struct postgres_wal *w)
{
    return arena_printf(w->mem, "%s/data/" POSTGRES_WAL_DIRECTORY "/" BYTES_FMT, w->data,
                        BYTES_ARG(w->layout.directory));
}

const char *postgres_wal_path(const struct postgres_wal *w)
{
    return arena_printf(w->mem, "%s/wal", holder_path(w));
}

static bool is_valid_name(struct bytes name)
{
    return name.len && name.data[0] != '.' && !memchr(name.data, '/', name.len);
}

bool postgres_wal_has_layout(const char *path, struct arena *mem)
{
    return access(arena_printf(mem, "%s/" LAYOUT, path), F_OK) == 0;
}

static bool open_volume(struct postgres_wal *w, const char *path, bool locks)
{
    struct buf encoded = {0};
    struct wire_error err;

    w->has_layout = false;
    w->volume = open(path, DIRECTORY);
    if (w->volume < 0 || (locks && flock(w->volume, LOCK_EX) != 0))
        return fail_wal(w, arena_printf(w->mem, "open %s", path));
    int rc = file_read(&encoded, path_in(w, w->volume, LAYOUT), LAYOUT_MAX);

    w->has_layout = rc == 0 &&
                    postgres_layout_decode(&w->layout, arena_bytes(w->mem, buf_bytes(&encoded)),
                                           w->mem, &err) == 0 &&
                    is_valid_name(w->layout.directory);
    buf_deinit(&encoded);
    errno = rc < 0 ? -rc : EBADMSG;
    return w->has_layout || rc == FILE_ABSENT ||
           fail_wal(w, arena_printf(w->mem, "read %s/" LAYOUT, path));
}

bool postgres_wal_open(struct postgres_wal *w, const char *path)
{
    return open_volume(w, path, /* locks= */ true);
}

bool postgres_wal_peek(struct postgres_wal *w, const char *path)
{
    return open_volume(w, path, /* locks= */ false);
}

void postgres_wal_close(struct postgres_wal *w)
{
    (void)close_after(w->volume, true);
    w->volume = -1;
}

static bool write_layout(struct postgres_wal *w)
{
    struct buf encoded = {0};

    postgres_layout_encode(&encoded, &w->layout);
    int rc = file_write(path_in(w, w->volume, LAYOUT), buf_bytes(&encoded), 0600);

    buf_deinit(&encoded);
    w->has_layout |= rc == 0;
    errno = -rc;
    return rc == 0;
}

bool postgres_wal_set_keeping(struct postgres_wal *w, bool keeps_wal)
{
    if (!w->has_layout || w->layout.keeps_wal == keeps_wal)
        return true;
    w->layout.keeps_wal = keeps_wal;
    return write_layout(w) || fail_wal(w, "record where the WAL is");
}

int postgres_wal_open_pgdata(int volume, struct bytes pgdata, struct arena *mem)
{
    return beneath_open(volume,
                        arena_printf(mem, STORAGE_VOLUME_FILES "/" BYTES_FMT, BYTES_ARG(pgdata)),
                        O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
}

static int open_subdirectory(int dir, const char *name)
{
    return beneath_open(dir, name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
}

/* Sets errno to ENOENT if it is certainly not the link. `pgdata` may be -1 with errno. */
static bool has_link(int pgdata)
{
    char target[sizeof(POSTGRES_WAL_MOUNT) + 1] = "";
    ssize_t len = pgdata >= 0 ? readlinkat(pgdata, PG_WAL, target, sizeof(target) - 1) : -1;

    if (len >= 0 || errno == EINVAL || errno == ENOTDIR || errno == ELOOP)
        errno = ENOENT;
    return strcmp(target, POSTGRES_WAL_MOUNT) == 0;
}

bool postgres_wal_is_outside(const struct postgres_wal *w)
{
    errno = ENOENT;
    if (!w->has_layout)
        return false;
    int pgdata = postgres_wal_open_pgdata(w->volume, w->layout.pgdata, w->mem);

    return close_after(pgdata, has_link(pgdata));
}

/* ---- the mirror ---- */

static bool has_file_ending(const struct postgres_wal *w, int dir, const char *name,
                            const char *end)
{
    int fd = open_subdirectory(dir, name);
    const char **names = fd >= 0 ? postgres_list_names(fd, w->mem) : NULL;
    bool found = false;

    for (; names && *names && !found; names++)
        found = strlen(*names) >= strlen(end) &&
                strcmp(*names + strlen(*names) - strlen(end), end) == 0;
    return close_after(fd, found);
}

/* The server needs more than its recovery does while it has slots, an archiver that lags, or a summarizer. */
static uint64_t find_needed_lsn(const struct postgres_wal *w, int pgdata, int wal)
{
    struct wal_listing all;
    uint64_t lsn = pgdata >= 0 ? postgres_read_redo(pgdata) : 0;

    if (!has_file_ending(w, pgdata, "pg_replslot", "") &&
        !has_file_ending(w, wal, "archive_status", ".ready") &&
        !has_file_ending(w, wal, "summaries", ""))
        return lsn;
    if (!wal_list(&all, wal, /* suffix= */ NULL, w->mem))
        return 0;
    for (size_t i = 0; i < all.count; i++)
        lsn = all.items[i].lsn < lsn ? all.items[i].lsn : lsn;
    return lsn;
}

static uint64_t find_kept_lsn(const struct postgres_wal *w, uint64_t needed_lsn)
{
    struct disk_space disk = disk_measure(holder_path(w));
    uint64_t bytes = w->layout.keeps_wal && disk_has_space(disk, DISK_TIGHT_RESERVES * disk.reserve)
                         ? disk.total / POSTGRES_WAL_KEPT_DIVISOR
                         : 0;

    return needed_lsn > bytes ? needed_lsn - bytes : 0;
}

static bool update_until_stable(const struct wal_mirror *m)
{
    for (int attempt = 1; !wal_mirror_update(m); attempt++) {
        if (errno != ESTALE || attempt == UPDATE_ATTEMPTS)
            return false;
    }
    return true;
}

/* Prunes first, because the pool may be full. */
static bool update_mirror(const struct postgres_wal *w, int pgdata)
{
    struct wal_mirror m = {.source = open(postgres_wal_path(w), DIRECTORY), .mem = w->mem};

    if (m.source < 0)
        return fail_wal(w, arena_printf(w->mem, "open the WAL in %s", postgres_wal_path(w)));
    m.needed_lsn = find_needed_lsn(w, pgdata, m.source);
    uint64_t kept_lsn = find_kept_lsn(w, m.needed_lsn);

    m.is_continuous = kept_lsn < m.needed_lsn;
    m.target = open_subdirectory(w->volume, POSTGRES_WAL_MIRROR);
    bool ok = m.target >= 0 && wal_mirror_prune(m.target, kept_lsn, w->mem) &&
              update_until_stable(&m) && wal_mirror_add_spares(&m);

    return close_after(m.source, close_after(m.target, ok)) ||
           fail_wal(w, "copy the WAL into the pool");
}

bool postgres_wal_update_mirror(struct postgres_wal *w)
{
    if (!w->has_layout)
        return true;
    int pgdata = postgres_wal_open_pgdata(w->volume, w->layout.pgdata, w->mem);

    return close_after(pgdata, has_link(pgdata) ? update_mirror(w, pgdata)
                                                : errno == ENOENT || fail_wal(w, "find pg_wal"));
}

bool postgres_wal_prune_mirror(const struct postgres_wal *w, uint64_t lsn)
{
    int pgdata = postgres_wal_open_pgdata(w->volume, w->layout.pgdata, w->mem);
    int source = open(postgres_wal_path(w), DIRECTORY);
    int mirror = open_subdirectory(w->volume, POSTGRES_WAL_MIRROR);
    uint64_t needed_lsn = pgdata >= 0 && source >= 0 ? find_needed_lsn(w, pgdata, source) : 0;
    bool ok = mirror >= 0 && wal_mirror_prune(mirror, lsn < needed_lsn ? lsn : needed_lsn, w->mem);

    return close_after(pgdata, close_after(source, close_after(mirror, ok))) ||
           fail_wal(w, "delete old WAL");
}

static bool copy_ownership(int to, int from)
{
    struct stat st;

    return fstat(from, &st) == 0 && fchown(to, st.st_uid, st.st_gid) == 0 &&
           fchmod(to, st.st_mode & 0750) == 0;
}

/* Exchanges the link with the mirror in the directory `volume`. */
static bool install_mirror(const struct postgres_wal *w, int volume, int pgdata)
{
    int mirror = open_subdirectory(volume, POSTGRES_WAL_MIRROR);
    bool ok = mirror >= 0 && copy_ownership(mirror, pgdata) &&
              wal_mirror_complete(mirror, w->mem) &&
              renameat2(volume, POSTGRES_WAL_MIRROR, pgdata, PG_WAL, RENAME_EXCHANGE) == 0;

    return close_after(mirror, ok);
}

/* ---- back into the volume ---- */

static const char *describe_process(const struct postgres_wal *w, pid_t pid)
{
    char boot_id[PROCFS_BOOT_ID_LEN + 1];

    procfs_boot_id(boot_id);
    return arena_printf(w->mem, "%d %" PRIu64 " %s", (int)pid, procfs_start_time(pid), boot_id);
}

void postgres_wal_record_server(const struct postgres_wal *w, pid_t pid)
{
    if (procfs_start_time(pid))
        (void)rundir_write(holder_path(w), SERVER, bytes_str(describe_process(w, pid)),
                           /* sync= */ false);
}

/* Returns -1 with errno, which is EWOULDBLOCK if the WAL is in use. */
static int lock_holder(const struct postgres_wal *w)
{
    const char *server = arena_str(w->mem, rundir_read(holder_path(w), SERVER, w->mem));
    pid_t pid = (pid_t)strtol(server, NULL, 10);

    if (pid > 0 && strcmp(server, describe_process(w, pid)) == 0) {
        errno = EWOULDBLOCK;
        return -1;
    }
    int fd = open(holder_path(w), DIRECTORY);

    return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0 || close_after(fd, false) ? fd : -1;
}

bool postgres_wal_is_in_use(const struct postgres_wal *w)
{
    int lock = w->has_layout ? lock_holder(w) : -1;

    return close_after(lock, w->has_layout && lock < 0 && errno == EWOULDBLOCK);
}

/* The layout goes last, since it is what leads to the rest. */
static bool remove_layout(struct postgres_wal *w)
{
    if (!remove_tree(holder_path(w)) || !remove_tree(path_in(w, w->volume, POSTGRES_WAL_MIRROR)) ||
        unlinkat(w->volume, LAYOUT, 0) != 0)
        return false;
    (void)rmdir(arena_printf(w->mem, "%s/data/" POSTGRES_WAL_DIRECTORY, w->data));
    w->has_layout = false;
    return fsync(w->volume) == 0;
}

/* Puts the mirror among the volume's files, where no server takes it for its WAL. `model` has the owner. */
static bool set_mirror_aside(const struct postgres_wal *w, int mirror, int model)
{
    const char *name = arena_printf(w->mem, STORAGE_VOLUME_FILES "/" PG_WAL ".%" PRId64,
                                    clock_wall_us() / KITH_SEC);

    return copy_ownership(mirror, model) && wal_mirror_complete(mirror, w->mem) &&
           renameat(w->volume, POSTGRES_WAL_MIRROR, w->volume, name) == 0;
}

/* The container has moved or deleted its data directory, so only its user knows where the WAL belongs. */
static bool keep_detached_wal(const struct postgres_wal *w)
{
    int wal = open(postgres_wal_path(w), DIRECTORY);
    int mirror = open_subdirectory(w->volume, POSTGRES_WAL_MIRROR);
    struct wal_listing all = {0};
    bool ok = wal < 0 || mirror < 0 || wal_list(&all, wal, /* suffix= */ NULL, w->mem);

    if (all.count)
        ok = update_mirror(w, /* pgdata= */ -1) && set_mirror_aside(w, mirror, wal);
    return close_after(wal, close_after(mirror, ok));
}

static bool return_wal(const struct postgres_wal *w, int pgdata)
{
    if (!has_link(pgdata))
        return errno == ENOENT && keep_detached_wal(w);
    return update_mirror(w, pgdata) && install_mirror(w, w->volume, pgdata);
}

bool postgres_wal_move_back(struct postgres_wal *w)
{
    size_t why_len = w->why->len;

    if (!w->has_layout)
        return true;
    if (postgres_wal_is_in_use(w)) {
        buf_str(w->why, "another PostgreSQL uses the WAL of this volume");
        errno = EBUSY;
        return false;
    }
    int pgdata = postgres_wal_open_pgdata(w->volume, w->layout.pgdata, w->mem);
    /* The exchange must be on disk before the WAL is deleted, even if an earlier attempt has made it. */
    bool ok = return_wal(w, pgdata) &&
              (pgdata < 0 || postgres_config_remove_all(pgdata, /* in_place= */ false)) &&
              syncfs(w->volume) == 0 && remove_layout(w);

    return close_after(pgdata, ok) ||
           (w->why->len == why_len && fail_wal(w, "move the WAL back into the volume"));
}

static bool is_lost(const struct postgres_wal *w)
{
    return postgres_wal_is_outside(w) && access(postgres_wal_path(w), F_OK) != 0 && errno == ENOENT;
}

bool postgres_wal_salvage(struct postgres_wal *w)
{
    if (!is_lost(w))
        return postgres_wal_move_back(w);
    int mirror = open_subdirectory(w->volume, POSTGRES_WAL_MIRROR);

    return close_after(mirror,
                       (mirror < 0 || set_mirror_aside(w, mirror, mirror)) && remove_layout(w)) ||
           fail_wal(w, "keep the rest of the lost WAL");
}

/* Trying again would not help, unlike after a lack of space or memory. */
static bool is_damage(int error)
{
    return error == EIO || error == EUCLEAN || error == EBADMSG || error == ENOENT;
}

/* The name keeps its prefix, so that the directory is deleted with the volume. */
static bool set_holder_aside(const struct postgres_wal *w)
{
    return rename(holder_path(w), arena_printf(w->mem, "%s.damaged.%" PRId64, holder_path(w),
                                               clock_wall_us() / KITH_SEC)) == 0;
}

bool postgres_wal_give_up(struct postgres_wal *w)
{
    if (postgres_wal_salvage(w))
        return true;
    if (!is_damage(errno) || !postgres_wal_is_outside(w) || !set_holder_aside(w))
        return false;
    buf_reset(w->why);
    return postgres_wal_salvage(w);
}

/* ---- out of the volume ---- */

static bool create_holder(const struct postgres_wal *w, uid_t uid, gid_t gid)
{
    const char *wal = postgres_wal_path(w);

    return remove_tree(holder_path(w)) && (errno = -file_make_directory(wal, 0700)) == 0 &&
           chown(wal, uid, gid) == 0 && (errno = -file_sync_directory_of(wal)) == 0 &&
           (errno = -file_sync_directory_of(holder_path(w))) == 0 &&
           rundir_sync(arena_printf(w->mem, "%s/data", w->data)) == 0;
}

/* The link is created before the layout, so that keep_detached_wal() does not take the copy for the only one. */
static bool exchange_with_copy(struct postgres_wal *w, int pgdata, int source)
{
    struct wal_mirror m = {.source = source,
                           .target = -1,
                           .needed_lsn = find_needed_lsn(w, pgdata, source),
                           .mem = w->mem};
    struct stat st;
    bool ok =
        fstat(source, &st) == 0 &&
        symlinkat(POSTGRES_WAL_MOUNT, w->volume, POSTGRES_WAL_MIRROR) == 0 &&
        fchownat(w->volume, POSTGRES_WAL_MIRROR, st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW) == 0 &&
        write_layout(w) && create_holder(w, st.st_uid, st.st_gid) &&
        (m.target = open(postgres_wal_path(w), DIRECTORY)) >= 0 &&
        copy_ownership(m.target, source) && wal_mirror_copy_files(&m) &&
        renameat2(w->volume, POSTGRES_WAL_MIRROR, pgdata, PG_WAL, RENAME_EXCHANGE) == 0;

    return close_after(m.target, ok);
}

/* Without a directory pg_wal, initdb may create the link. */
static bool create_layout(struct postgres_wal *w, uid_t uid, gid_t gid)
{
    int pgdata = postgres_wal_open_pgdata(w->volume, w->layout.pgdata, w->mem);

    if (has_link(pgdata)) {
        buf_str(w->why, "its pg_wal is a link to a directory that is gone. These files were copied "
                        "while the server ran: restore a snapshot or a backup");
        return close_after(pgdata, false);
    }
    int source = pgdata >= 0 ? open_subdirectory(pgdata, PG_WAL) : -1;
    bool ok =
        remove_tree(path_in(w, w->volume, POSTGRES_WAL_MIRROR)) &&
        (source >= 0 ? exchange_with_copy(w, pgdata, source)
                     : create_holder(w, uid, gid) &&
                           mkdirat(w->volume, POSTGRES_WAL_MIRROR, 0700) == 0 && write_layout(w));

    return close_after(pgdata, close_after(source, ok)) ||
           fail_wal(w, "move the WAL out of the pool");
}

/* A recovery ends by recycling the segments that it has read, so the mirror gets them first. Without them, only the
 * window of the backups has a gap, which is no reason to refuse the start. */
static bool reopen_mirror(const struct postgres_wal *w, int pgdata)
{
    struct wal_mirror m = {.source = open(postgres_wal_path(w), DIRECTORY),
                           .target = open_subdirectory(w->volume, POSTGRES_WAL_MIRROR),
                           .needed_lsn = postgres_read_redo(pgdata),
                           .is_continuous = true,
                           .mem = w->mem};
    bool keeps_wal = w->layout.keeps_wal && m.source >= 0 && m.target >= 0;

    if (keeps_wal)
        (void)wal_mirror_update(&m);
    bool ok = m.target >= 0 && wal_mirror_reopen(m.target, m.needed_lsn, w->mem);

    if (ok && keeps_wal)
        (void)wal_mirror_add_switched(&m);
    return close_after(m.source, close_after(m.target, ok));
}

/* The exchange must be on disk before the first commit. */
static bool prepare_start(const struct postgres_wal *w)
{
    int pgdata = postgres_wal_open_pgdata(w->volume, w->layout.pgdata, w->mem);

    if (pgdata < 0)
        return errno == ENOENT;
    return close_after(pgdata, reopen_mirror(w, pgdata) &&
                                   postgres_config_remove_all(pgdata, /* in_place= */ false) &&
                                   syncfs(w->volume) == 0);
}

bool postgres_wal_move_out(struct postgres_wal *w, const struct postgres_layout *layout, uid_t uid,
                           gid_t gid, int *ret_lock)
{
    *ret_lock = -1;
    if (!postgres_wal_is_outside(w) || !bytes_equal(w->layout.pgdata, layout->pgdata) ||
        postgres_wal_is_in_use(w)) {
        if (!postgres_wal_move_back(w))
            return false;
        w->layout = *layout;
        if (!create_layout(w, uid, gid))
            return false;
    }
    if (!postgres_wal_set_keeping(w, layout->keeps_wal))
        return false;
    *ret_lock = lock_holder(w);
    if (*ret_lock < 0)
        return fail_wal(w, arena_printf(w->mem, "open the WAL in %s", postgres_wal_path(w)));
    return prepare_start(w) || fail_wal(w, "prepare the data directory");
}

/* ---- snapshots ---- */

/* The copy of the data is older than this one of the WAL, so every change in it has its record. */
static bool catch_up(const struct postgres_wal *w, int pgdata, int target, bool keeps_inodes)
{
    struct wal_mirror m = {.source = open(postgres_wal_path(w), DIRECTORY),
                           .target = target,
                           .needed_lsn = postgres_read_redo(pgdata),
                           .is_continuous = true,
                           .keeps_inodes = keeps_inodes,
                           .mem = w->mem};
    struct wal_listing all;

    if (!close_after(m.source, m.source >= 0 && target >= 0 && wal_mirror_update(&m) &&
                                   wal_list(&all, target, WAL_OPEN, w->mem)))
        return false;
    bool has_gap = m.needed_lsn && wal_find_gap(target, &all, m.needed_lsn);

    errno = ESTALE;
    return !has_gap;
}

static bool seal_volume(const struct postgres_wal *w, int volume, int pgdata, bool keeps_inodes)
{
    if (has_link(pgdata)) {
        int mirror = open_subdirectory(volume, POSTGRES_WAL_MIRROR);

        if (!close_after(mirror, catch_up(w, pgdata, mirror, keeps_inodes)) ||
            !install_mirror(w, volume, pgdata))
            return false;
    } else if (errno != ENOENT) {
        return false;
    }
    return remove_tree(path_in(w, volume, POSTGRES_WAL_MIRROR)) && unlinkat(volume, LAYOUT, 0) == 0;
}

/* The copy may still have the directory that an earlier seal has made. */
static bool seal_files(const struct postgres_wal *w, int pgdata)
{
    if (!postgres_wal_is_outside(w))
        return errno == ENOENT;
    struct wal_mirror m = {
        .source = open_subdirectory(w->volume, POSTGRES_WAL_MIRROR), .target = -1, .mem = w->mem};
    bool ok = m.source >= 0 && pgdata >= 0 && remove_tree(path_in(w, pgdata, PG_WAL)) &&
              mkdirat(pgdata, PG_WAL, 0700) == 0 &&
              (m.target = open_subdirectory(pgdata, PG_WAL)) >= 0 &&
              copy_ownership(m.target, pgdata) && wal_mirror_copy_files(&m) &&
              catch_up(w, pgdata, m.target, /* keeps_inodes= */ false) &&
              wal_mirror_complete(m.target, w->mem);

    return close_after(m.source, close_after(m.target, ok));
}

bool postgres_wal_seal(struct postgres_wal *w, const char *path, enum postgres_copy kind)
{
    if (!w->has_layout)
        return true;
    bool keeps_inodes = kind == POSTGRES_COPY_BTRFS;
    int copy = open(path, DIRECTORY);
    int pgdata = copy < 0 ? -1
                 : kind == POSTGRES_COPY_FILES
                     ? open_subdirectory(copy, arena_str(w->mem, w->layout.pgdata))
                     : postgres_wal_open_pgdata(copy, w->layout.pgdata, w->mem);
    bool ok = copy >= 0 &&
              (kind == POSTGRES_COPY_FILES ? seal_files(w, pgdata)
                                           : seal_volume(w, copy, pgdata, keeps_inodes)) &&
              (pgdata < 0 || postgres_config_remove_all(pgdata, /* in_place= */ keeps_inodes));

    return close_after(copy, close_after(pgdata, ok)) ||
           fail_wal(w, "copy the WAL into the snapshot");
}
