#include "client/deploy/upload.h"

#include "client/deploy/local_program.h"
#include "core/wire/mount_traits.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PART_BYTES        (512u << 10)
#define PART_TIMEOUT_MS   120000 /* the last part waits for the disk */
#define COPIES_TIMEOUT_MS 60000
#define PROGRESS_US       (5 * KITH_SEC)

enum packing { PACKING_DIRECTORY, PACKING_FILE, PACKING_NONE };

struct upload {
    struct upload *next;
    const char *path;
    enum packing packing;
    bool keeps_times;     /* and extended attributes */
    int archive_fd;       /* the ready-made archive, for PACKING_NONE */
    struct put_blob blob; /* without offset and data */
    /* borrowed; NULL for a non-seed, and after upload_keep_seeds() */
    struct mount_spec *seed_mount;
    const struct mount_spec *file_mount; /* borrowed; only for a shipped file that is writable */
    /* For a seed: the directory that the mount writes to; NULL if there is none, or if --sync names it. */
    const char *written;
    const char **excludes; /* options for tar */
    uint32_t excludes_n;
    bool skip, sync_requested, synced;
    struct bytes sync_volume;  /* the volume to copy the files into; may be empty */
    const char *sync_location; /* HOST:PATH of that volume, relative to the data directory */
    struct arena mem;
};

static const char *display_path(const struct upload_set *set, const char *path)
{
    struct bytes prefix = bytes_str(set->hidden_prefix ? set->hidden_prefix : "");

    return bytes_starts(bytes_str(path), prefix) ? path + prefix.len : path;
}

/* ---- reading archives ---- */

static int start_tar(struct local_program *ret, struct upload *u)
{
    static const char *const common[] = {"tar", "--create", "--file=-", "--sort=name",
                                         "--numeric-owner"};
    const char **argv = arena_array(&u->mem, 18 + u->excludes_n, sizeof(*argv));
    const char **next = mempcpy(argv, common, sizeof(common));

    if (u->excludes_n) {
        *next++ = "--anchored";
        *next++ = "--no-wildcards";
        next = mempcpy(next, u->excludes, u->excludes_n * sizeof(*next));
    }
    if (u->keeps_times) {
        *next++ = "--format=posix";
        *next++ = "--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime";
        *next++ = "--xattrs";
        *next++ = "--acls";
        *next++ = "--sparse";
        *next++ =
            "--sparse-version=0.0"; /* later ones put the process id into the archive, and so into its digest */
    } else {                        /* omit times, so that a fresh checkout has the same digest */
        *next++ = "--format=gnu";
        *next++ = "--mtime=@0";
    }
    *next++ = "--no-unquote";
    if (u->packing == PACKING_FILE) {
        *next++ = "--transform=s,.*," BLOB_SINGLE_FILE ",";
        *next++ = "--absolute-names";
        *next = u->path;
    } else {
        *next++ = arena_printf(&u->mem, "--directory=%s", u->path);
        *next = ".";
    }
    return local_program_start(ret, argv);
}

/* Fills the buffer, except at the end of the input. */
static ssize_t read_part(int fd, uint8_t *part)
{
    size_t len = 0;

    while (len < PART_BYTES) {
        ssize_t n = read(fd, part + len, PART_BYTES - len);

        if (n == 0)
            break;
        if (n < 0 && errno != EINTR)
            return -1;
        len += n > 0 ? (size_t)n : 0;
    }
    return (ssize_t)len;
}

typedef int part_consumer(void *arg, struct bytes part);

static int read_all(int fd, const char *path, part_consumer *consume, void *arg)
{
    uint8_t *part = mem_alloc(PART_BYTES);
    int status = KITH_DONE;
    ssize_t n;

    while (status == KITH_DONE && (n = read_part(fd, part)) != 0)
        status = n < 0 ? kith_failed("cannot read %s: %s", path, strerror(errno))
                       : consume(arg, bytes_of(part, (size_t)n));
    mem_free(part);
    return status;
}

static int read_archive(struct upload *u, part_consumer *consume, void *arg)
{
    struct local_program tar;

    if (u->packing == PACKING_NONE)
        return lseek(u->archive_fd, 0, SEEK_SET) != 0
                   ? kith_failed("cannot read %s: %s", u->path, strerror(errno))
                   : read_all(u->archive_fd, u->path, consume, arg);
    if (start_tar(&tar, u) != KITH_DONE)
        return KITH_FAILED;
    return local_program_wait(&tar, read_all(tar.fd, u->path, consume, arg) != KITH_DONE);
}

struct hashing {
    struct upload *upload;
    crypto_hash_sha256_state state;
};

static int check_size(const struct upload *u, uint64_t size)
{
    if (u->blob.transient || size <= UPLOAD_CONTENT_MAX)
        return KITH_DONE;
    return kith_failed(
        "%s has more than %u GiB, which is too much to ship with a service: put it into a volume with `kith volume import`",
        u->path, (unsigned)(UPLOAD_CONTENT_MAX >> 30));
}

static int hash_part(void *arg, struct bytes part)
{
    struct hashing *h = arg;

    crypto_hash_sha256_update(&h->state, part.data, part.len);
    h->upload->blob.size += part.len;
    return check_size(h->upload, h->upload->blob.size);
}

static int compute_digest(struct upload *u)
{
    struct hashing h = {.upload = u};
    uint8_t sum[crypto_hash_sha256_BYTES];
    char *hex = arena_alloc(&u->mem, BLOB_DIGEST_LEN + 1);
    struct stat st;

    if (stat(u->path, &st) == 0 && check_size(u, (uint64_t)st.st_size) != KITH_DONE)
        return KITH_FAILED;
    u->blob.size = 0;
    crypto_hash_sha256_init(&h.state);
    if (read_archive(u, hash_part, &h) != KITH_DONE)
        return KITH_FAILED;
    crypto_hash_sha256_final(&h.state, sum);
    u->blob.digest = bytes_str(sodium_bin2hex(hex, BLOB_DIGEST_LEN + 1, sum, sizeof(sum)));
    return u->blob.size ? KITH_DONE : kith_failed("%s is empty", u->path);
}

/* ---- adding uploads ---- */

static struct upload *add_upload(struct upload_set *set, const char *path)
{
    struct upload *u = mem_alloc(sizeof(*u));

    *u = (struct upload){.next = set->first, .archive_fd = -1};
    u->path = arena_str(&u->mem, bytes_str(path));
    set->first = u;
    return u;
}

void upload_set_deinit(struct upload_set *set)
{
    while (set->first) {
        struct upload *u = set->first;

        set->first = u->next;
        if (u->archive_fd >= 0)
            close(u->archive_fd);
        arena_deinit(&u->mem);
        mem_free(u);
    }
}

static const struct upload *find_packed(const struct upload *like)
{
    const struct upload *u = like->next;

    while (u && !(u->packing == like->packing && u->keeps_times == like->keeps_times &&
                  u->blob.transient == like->blob.transient && u->blob.digest.len &&
                  strcmp(u->path, like->path) == 0))
        u = u->next;
    return u;
}

int upload_mount(struct upload_set *set, struct mount_spec *mount, const char *path,
                 const struct service_spec *owner)
{
    bool is_seed = mount->kind == MOUNT_KIND_VOLUME;
    bool may_be_file = !is_seed || bytes_equal_str(mount->subpath, BLOB_SINGLE_FILE);
    char real[PATH_MAX];
    struct stat st;

    if (!realpath(path, real) || stat(real, &st) != 0)
        return kith_failed("cannot read %s, which " BYTES_FMT " mounts at " BYTES_FMT ": %s", path,
                           BYTES_ARG(owner->name), BYTES_ARG(mount->target), strerror(errno));
    if (!S_ISDIR(st.st_mode) && (!may_be_file || !S_ISREG(st.st_mode)))
        return kith_failed("%s, which " BYTES_FMT " mounts at " BYTES_FMT
                           ", has to be a directory%s",
                           path, BYTES_ARG(owner->name), BYTES_ARG(mount->target),
                           may_be_file ? " or a regular file" : "");
    struct upload *u = add_upload(set, real);

    u->packing = S_ISDIR(st.st_mode) ? PACKING_DIRECTORY : PACKING_FILE;
    u->blob = (struct put_blob){.transient = is_seed,
                                .service = arena_bytes(&u->mem, owner->name),
                                .stack = arena_bytes(&u->mem, owner->stack.name)};
    u->seed_mount = is_seed ? mount : NULL;
    const struct upload *packed = find_packed(u);

    if (packed) {
        u->blob.digest = packed->blob.digest;
        u->blob.size = packed->blob.size;
    } else if (compute_digest(u) != KITH_DONE) {
        return KITH_FAILED;
    }
    *(is_seed ? &mount->seed : &mount->content) = u->blob.digest;
    if (u->packing == PACKING_FILE)
        mount->subpath = bytes_str(BLOB_SINGLE_FILE);
    if (mount_is_writable_file(mount))
        u->file_mount = mount;
    if (is_seed && !mount->read_only) {
        const char *written = mount->subpath.len ? arena_printf(&u->mem, "%s/" BYTES_FMT, real,
                                                                BYTES_ARG(mount->subpath))
                                                 : u->path;

        u->written = stat(written, &st) == 0 && S_ISDIR(st.st_mode) ? written : NULL;
    }
    return KITH_DONE;
}

int upload_service_file(struct upload_set *set, struct service_file *file, struct arena *mem)
{
    struct service_spec *specs = arena_array(mem, file->count + 1, sizeof(*specs));

    for (uint32_t i = 0; i < file->count; i++) {
        specs[i] = file->specs[i];
        struct container_spec *container = &specs[i].container;
        struct mount_spec *mounts =
            container->mounts_n ? arena_array(mem, container->mounts_n, sizeof(*mounts)) : NULL;

        for (uint32_t n = 0; n < container->mounts_n; n++) {
            mounts[n] = container->mounts[n];
            struct bytes path =
                mounts[n].kind == MOUNT_KIND_CONTENT ? mounts[n].content : mounts[n].seed;

            if (bytes_starts(path, bytes_str("/")) &&
                upload_mount(set, &mounts[n], arena_str(mem, path), &specs[i]) != KITH_DONE)
                return KITH_FAILED;
        }
        container->mounts = mounts;
    }
    file->specs = specs;
    return KITH_DONE;
}

static int spool_part(void *arg, struct bytes part)
{
    const struct upload *u = arg;

    errno = ENOSPC;
    if (write(u->archive_fd, part.data, part.len) == (ssize_t)part.len)
        return KITH_DONE;
    return kith_failed(
        "cannot keep the archive in a temporary file: %s; set TMPDIR, or name a file",
        strerror(errno));
}

/* Copies a pipe to a temporary file, since the archive is read twice. */
static int spool_to_temp_file(struct upload *u, int fd)
{
    const char *dir = getenv("TMPDIR");

    u->archive_fd = open(dir && *dir ? dir : "/var/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (u->archive_fd < 0)
        return kith_failed("cannot create a temporary file: %s; set TMPDIR", strerror(errno));
    return read_all(fd, u->path, spool_part, u);
}

static int open_source(struct upload *u)
{
    bool is_input = strcmp(u->path, "-") == 0;
    int fd = is_input ? dup(STDIN_FILENO) : open(u->path, O_RDONLY | O_CLOEXEC);
    struct stat st;
    int status = KITH_DONE;

    u->path = is_input ? "standard input" : u->path;
    u->packing = PACKING_NONE;
    if (fd < 0 || fstat(fd, &st) != 0)
        status = kith_failed("cannot read %s: %s", u->path, strerror(errno));
    else if (isatty(fd))
        status = kith_failed("%s is a terminal: pipe a tar archive into it", u->path);
    else if (S_ISDIR(st.st_mode) && !is_input)
        u->packing = PACKING_DIRECTORY;
    else if (S_ISREG(st.st_mode))
        u->archive_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    else
        status = spool_to_temp_file(u, fd);
    if (fd >= 0)
        close(fd);
    return status;
}

int upload_import(struct upload_set *set, const char *source, bool is_content, struct bytes stack,
                  struct bytes *ret_digest)
{
    char real[PATH_MAX];
    struct upload *u = add_upload(set, is_content && realpath(source, real) ? real : source);

    u->blob = (struct put_blob){.transient = true, .stack = arena_bytes(&u->mem, stack)};
    u->keeps_times = true;
    u->packing = PACKING_FILE;
    if ((!is_content && open_source(u) != KITH_DONE) || compute_digest(u) != KITH_DONE)
        return KITH_FAILED;
    *ret_digest = u->blob.digest;
    return KITH_DONE;
}

/* ---- sending ---- */

struct sending {
    struct connection *conn;
    const struct upload *upload;
    struct put_blob blob;
    kith_time reported_us;
};

static int fail_source_changed(const struct upload *u)
{
    return kith_failed("%s changed while it was read: stop what writes to it, and try again",
                       u->path);
}

static int send_part(void *arg, struct bytes part)
{
    struct sending *s = arg;
    struct arena *saved_mem = s->conn->mem; /* millions of responses would pile up in it */
    struct arena responses = {0};
    int status = KITH_DONE;

    if (part.len > s->blob.size - s->blob.offset)
        return fail_source_changed(s->upload);
    s->blob.data = part;
    s->conn->mem = &responses;
    (void)connection_request_long(s->conn, WIRE_PUT_BLOB, &s->blob, WIRE_DONE, PART_TIMEOUT_MS,
                                  &status);
    arena_deinit(&responses);
    s->conn->mem = saved_mem;
    s->blob.offset += part.len;
    if (status == KITH_DONE && clock_now_us() >= s->reported_us + PROGRESS_US) {
        s->reported_us = clock_now_us();
        kith_progress("uploading %s: %llu of %llu MiB", s->upload->path,
                      (unsigned long long)(s->blob.offset >> 20),
                      (unsigned long long)(s->blob.size >> 20));
    }
    return status;
}

static const struct blob_copies *query_copies(struct connection *conn, const struct upload *u,
                                              int *ret_status)
{
    return connection_request(conn, WIRE_GET_BLOB, &(struct get_blob){.digest = u->blob.digest},
                              WIRE_BLOB_COPIES, ret_status);
}

/* A directory with a writable mount of its own usually belongs to a database, which a sync of its parent must not
 * touch. Excludes such directories from `u`, and updates its digest. */
static int exclude_written(const struct upload_set *set, struct upload *u)
{
    size_t len = strlen(u->path), count = 0;

    for (const struct upload *other = set->first; other; other = other->next)
        count++;
    u->excludes = arena_array(&u->mem, count, sizeof(*u->excludes));
    for (const struct upload *other = set->first; other; other = other->next) {
        if (!other->written || strncmp(other->written, u->path, len) != 0 ||
            other->written[len] != '/')
            continue;
        u->excludes[u->excludes_n++] = arena_printf(&u->mem, "--exclude=.%s", other->written + len);
        if (!find_packed(u))
            kith_progress(
                "note: %s has a mount of its own, so it is synced only if --sync names it",
                display_path(set, other->written));
    }
    return u->excludes_n ? compute_digest(u) : KITH_DONE;
}

static const struct volume_list *query_volume(struct connection *conn, struct bytes name)
{
    struct conn_result res = connection_try(conn, WIRE_GET_VOLUMES,
                                            &(struct get_volumes){.name = name}, CONN_TIMEOUT_MS);

    return res.result == KITH_CLIENT_OK && res.kind == WIRE_VOLUME_LIST ? res.response : NULL;
}

/* The volume STACK_NAME becomes a copy of SOURCE_NAME, if that exists. */
static bool will_be_cloned(const struct upload_set *set, struct connection *conn, struct upload *u)
{
    struct bytes volume = u->seed_mount->volume;

    if (!set->clone_source ||
        !bytes_starts(volume,
                      bytes_str(arena_printf(&u->mem, BYTES_FMT "_", BYTES_ARG(u->blob.stack)))))
        return false;
    const struct volume_list *list =
        query_volume(conn, bytes_str(arena_printf(&u->mem, "%s%s", set->clone_source,
                                                  arena_str(&u->mem, volume) + u->blob.stack.len)));

    return list && list->volumes_n && list->volumes->state != VOLUME_STATE_REMOVING &&
           bytes_equal_str(list->volumes->stack, set->clone_source);
}

static int drop_seed(const struct upload_set *set, struct upload *u)
{
    if (u->sync_requested)
        return kith_failed(
            "--sync %s: its volume starts as a copy from %s: deploy the clone first, and then sync",
            display_path(set, u->path), set->clone_source);
    if (!find_packed(u))
        kith_progress("note: %s is not uploaded, because its volume starts as a copy from %s",
                      display_path(set, u->path), set->clone_source);
    u->skip = true;
    u->seed_mount->seed = (struct bytes){0};
    return KITH_DONE;
}

static int keep_seed(const struct upload_set *set, struct connection *conn, struct upload *u)
{
    if (will_be_cloned(set, conn, u))
        return drop_seed(set, u);
    const struct volume_list *list = query_volume(conn, u->seed_mount->volume);

    /* Upload the seed if the volume is absent, or is still being created: the earlier upload may have been lost. */
    if (!list || !list->volumes_n || list->volumes->state == VOLUME_STATE_CREATING)
        return KITH_DONE;
    if (set->can_sync && (u->sync_requested || !bytes_equal(list->volumes->seed, u->blob.digest)) &&
        exclude_written(set, u) != KITH_DONE)
        return KITH_FAILED;
    if (u->sync_requested) {
        u->seed_mount->seed = u->blob.digest;
        if (find_packed(u))
            return KITH_DONE;
        u->sync_volume = arena_bytes(&u->mem, u->seed_mount->volume);
        u->sync_location =
            arena_printf(&u->mem, BYTES_FMT ":data/" VOLUMES_SERVICE "/%s",
                         BYTES_ARG(list->volumes->host), ulid_text(&list->volumes->id).s);
        kith_progress(
            "note: --sync copies the local changes of %s into the volume " BYTES_FMT
            ", and restarts no service. %s",
            display_path(set, u->path), BYTES_ARG(u->sync_volume),
            set->has_old_hosts
                ? "Until all hosts are upgraded, it may also overwrite what services have written"
                : arena_printf(&u->mem,
                               "If it replaces a service's writes, they are saved in %s/replaced",
                               u->sync_location));
        return KITH_DONE;
    }
    u->skip = true;
    u->seed_mount->seed = arena_bytes(&u->mem, list->volumes->seed);
    if (!bytes_equal(u->seed_mount->seed, u->blob.digest) && !find_packed(u))
        kith_progress(
            "warning: changes in %s are NOT deployed, because it only fills the volume " BYTES_FMT
            " once. %s, or mount it read-only to ship it with each version",
            display_path(set, u->path), BYTES_ARG(u->seed_mount->volume),
            set->can_sync ? "Copy them with --sync PATH" : "Copy them with `kith cp`");
    return KITH_DONE;
}

int upload_mark_sync(struct upload_set *set, const char *path)
{
    const char *parent = NULL, *root = NULL;
    char real[PATH_MAX];

    if (!realpath(path, real))
        return kith_failed("--sync %s: %s", display_path(set, path), strerror(errno));
    for (struct upload *u = set->first; u; u = u->next) {
        if (u->written && strcmp(u->written, real) == 0) {
            u->written = NULL;
            root = u->path;
        } else if ((u->seed_mount || u->file_mount) && strcmp(u->path, real) == 0) {
            root = u->path;
        } else if (u->seed_mount && mount_path_is_within(bytes_str(u->path), bytes_str(real))) {
            parent = u->path;
        }
    }
    for (struct upload *u = set->first; root && u; u = u->next)
        u->sync_requested |= strcmp(u->path, root) == 0;
    if (root)
        return KITH_DONE;
    if (parent)
        return kith_failed("--sync %s: a volume is synced as a whole: name %s",
                           display_path(set, path), display_path(set, parent));
    return kith_failed("--sync %s: no service mounts this path writable, so it has no volume",
                       display_path(set, path));
}

const char *upload_unsynced_file(const struct upload_set *set, const struct mount_spec *mount)
{
    for (const struct upload *u = set->first; u; u = u->next) {
        if (u->file_mount == mount && !u->sync_requested)
            return display_path(set, u->path);
    }
    return NULL;
}

int upload_sync(struct upload_set *set,
                int (*sync)(void *user, struct bytes volume, struct bytes digest), void *user)
{
    for (struct upload *u = set->first; u; u = u->next) {
        if (!u->sync_volume.len)
            continue;
        int status = sync(user, u->sync_volume, u->blob.digest);

        if (status != KITH_DONE)
            return status;
        u->synced = true;
        kith_progress("synced %s into the volume " BYTES_FMT, display_path(set, u->path),
                      BYTES_ARG(u->sync_volume));
    }
    return KITH_DONE;
}

void upload_report_synced(const struct upload_set *set)
{
    for (struct upload *u = set->first; u; u = u->next) {
        if (!u->synced)
            continue;
        kith_progress("note: the files that --sync has copied stay in the volume " BYTES_FMT
                      "%s. To go back, sync the earlier version of %s",
                      BYTES_ARG(u->sync_volume),
                      set->has_old_hosts
                          ? ""
                          : arena_printf(&u->mem,
                                         "; those that it replaced are in %s/{previous,replaced}",
                                         u->sync_location),
                      display_path(set, u->path));
    }
}

int upload_keep_seeds(struct upload_set *set, struct connection *conn)
{
    for (struct upload *u = set->first; u; u = u->next) {
        if (u->seed_mount && keep_seed(set, conn, u) != KITH_DONE)
            return KITH_FAILED;
        u->seed_mount = NULL;
    }
    return KITH_DONE;
}

static int send_missing(struct connection *conn, struct upload *u)
{
    struct sending s = {conn, u, u->blob, clock_now_us()};
    int status = KITH_DONE;
    const struct blob_copies *stored = query_copies(conn, u, &status);

    if (!stored || (stored->copies && (stored->durable || u->blob.transient)) || u->skip)
        return status;
    status = read_archive(u, send_part, &s);
    return status == KITH_DONE && s.blob.offset != s.blob.size ? fail_source_changed(u) : status;
}

/* Without copies, losing one host just after a deploy would lose the files. */
static int await_copies(struct connection *conn, const struct upload *u, kith_time until_us)
{
    int status = KITH_DONE;
    const struct blob_copies *stored;

    for (useconds_t pause_us = 10000;
         (stored = query_copies(conn, u, &status)) && stored->copies < stored->wanted;
         pause_us += pause_us < 300000 ? 10000 : 0) {
        if (clock_now_us() >= until_us) {
            kith_progress("warning: only one host has %s so far, so " BYTES_FMT
                          " cannot fail over yet; is rsync installed on all hosts?",
                          u->path, BYTES_ARG(u->blob.service));
            break;
        }
        usleep(pause_us);
    }
    return status;
}

int upload_finish(struct upload_set *set, struct connection *conn)
{
    int status = upload_keep_seeds(set, conn);

    for (struct upload *u = set->first; u && status == KITH_DONE; u = u->next)
        status = send_missing(conn, u);
    kith_time until_us =
        clock_now_us() + connection_timeout_ms(conn, COPIES_TIMEOUT_MS) * KITH_MS / 2;

    for (struct upload *u = set->first; u && status == KITH_DONE; u = u->next)
        status = u->blob.transient ? KITH_DONE : await_copies(conn, u, until_us);
    return status;
}
