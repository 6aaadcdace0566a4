#include "workload/runtime/lineage.h"

#include "core/wire/fault_text.h"
#include "lib/base/volume_names.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_SIZE 4200 /* a data directory's path plus a suffix */

#define STAMP_SIZE  256
#define TARGET_SIZE 128
#define POOLED      "pool "
#define BINDING     "directory "
#define COPIED      "copied\n"

struct stamp {
    enum data_fault fault; /* none, unstamped or damaged */
    struct ulid lineage;
    uint64_t parent, files; /* fingerprints; 0: not bound */
    bool has_binding, copied;
    char target[TARGET_SIZE]; /* of the link into the pool, or empty */
};

/* Derives the parent directory of `dir`, and the name of the stamp in it. */
static void split_path(const char *dir, char parent[PATH_SIZE], char name[PATH_SIZE])
{
    const char *slash = strrchr(dir, '/');

    snprintf(parent, PATH_SIZE, "%.*s", (int)(slash - dir), dir);
    snprintf(name, PATH_SIZE, ".%s.lineage", slash + 1);
}

static void format_stamp_path(char ret[2 * PATH_SIZE], const char *dir)
{
    char parent[PATH_SIZE], name[PATH_SIZE];

    split_path(dir, parent, name);
    snprintf(ret, (size_t)2 * PATH_SIZE, "%s/%s", parent, name);
}

/* ---- the disk ---- */

static const char *format_root(char ret[PATH_SIZE], const char *dir)
{
    char service[PATH_SIZE], name[PATH_SIZE];

    split_path(dir, service, name);
    split_path(service, ret, name);
    return ret;
}

static void record_disk(const char *dir)
{
    char root[PATH_SIZE];

    data_disk_record(format_root(root, dir));
}

bool lineage_check_disk(const char *dir, struct buf *why)
{
    char root[PATH_SIZE];

    return data_disk_check(format_root(root, dir), why);
}

bool lineage_is_hidden(const char *dir, struct buf *why)
{
    char root[PATH_SIZE];
    const char *relative = dir + strlen(format_root(root, dir));

    return !bytes_starts(bytes_str(relative), bytes_str("/" BLOBS_SERVICE "/")) &&
           data_disk_hides_data(root, why);
}

/* ---- the stamp ---- */

static struct stamp parse_stamp(const char *text)
{
    const struct stamp damaged = {.fault = DATA_FAULT_DAMAGED};
    struct stamp ret = {0};

    if (strcspn(text, "\n") != ULID_TEXT_LEN || !text[ULID_TEXT_LEN] ||
        ulid_parse(&ret.lineage, bytes_of(text, ULID_TEXT_LEN)) != 0)
        return damaged;
    text += ULID_TEXT_LEN + 1;
    if (strncmp(text, BINDING, strlen(BINDING)) == 0) {
        char *end;

        ret.parent = strtoull(text + strlen(BINDING), &end, 16);
        ret.files = strtoull(end, &end, 16);
        if (*end != '\n')
            return damaged;
        text = end + 1;
        ret.has_binding = true;
    }
    if (strncmp(text, POOLED, strlen(POOLED)) == 0) {
        text += strlen(POOLED);
        size_t len = strcspn(text, "\n");

        if (!text[len] || len >= sizeof(ret.target))
            return damaged;
        memcpy(ret.target, text, len);
        text += len + 1;
    }
    ret.copied = strcmp(text, COPIED) == 0;
    return ret.copied || !*text ? ret : damaged;
}

static struct stamp read_stamp(const char *dir)
{
    char path[2 * PATH_SIZE];
    struct buf text = {0};

    format_stamp_path(path, dir);
    int r = file_read(&text, path, STAMP_SIZE);
    struct stamp ret = {.fault = r == FILE_ABSENT ? DATA_FAULT_UNSTAMPED : DATA_FAULT_DAMAGED};

    if (r == 0)
        ret = parse_stamp(buf_cstr(&text));
    buf_deinit(&text);
    return ret;
}

/* Leaves only the lineage, which needs no free space. */
static bool truncate_stamp(const char *dir)
{
    char path[2 * PATH_SIZE];

    format_stamp_path(path, dir);
    int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    bool ok = fd >= 0 && ftruncate(fd, ULID_TEXT_LEN + 1) == 0 && fsync(fd) == 0;

    if (fd >= 0)
        close(fd);
    return ok;
}

static int write_stamp(const char *dir, struct stamp next, struct buf *why)
{
    char parent[PATH_SIZE], name[PATH_SIZE], text[STAMP_SIZE];
    struct stamp old = read_stamp(dir);
    bool same_lineage = ulid_equal(&old.lineage, &next.lineage);

    if (same_lineage && old.has_binding && old.parent == next.parent && old.files == next.files &&
        old.copied == next.copied && strcmp(old.target, next.target) == 0)
        return 0;
    split_path(dir, parent, name);
    snprintf(text, sizeof text, "%s\n" BINDING "%" PRIx64 " %" PRIx64 "%s%s\n%s",
             ulid_text(&next.lineage).s, next.parent, next.files, *next.target ? "\n" POOLED : "",
             next.target, next.copied ? COPIED : "");
    if (rundir_write(parent, name, bytes_str(text), /* sync= */ true) == 0 ||
        (same_lineage && truncate_stamp(dir))) {
        record_disk(dir);
        return 0;
    }
    buf_printf(why, "cannot write %s/%s: %s", parent, name, strerror(errno));
    return LINEAGE_IO_ERROR;
}

/* ---- the directory ---- */

/* Includes the time of birth, because inode numbers are reused. Returns 0 if that is unknown. */
static uint64_t read_fingerprint(const char *path)
{
    struct statx st;

    if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &st) != 0 || !(st.stx_mask & STATX_BTIME))
        return 0;
    return ((uint64_t)st.stx_btime.tv_sec << 32 | st.stx_btime.tv_nsec) ^ st.stx_ino;
}

struct directory {
    bool exists, is_volume, is_link;
    struct ulid pooled;     /* the lineage that a link into the pool names */
    uint64_t parent, files; /* as in struct stamp */
    char target[TARGET_SIZE];
};

static struct directory inspect_directory(const char *dir)
{
    char parent[PATH_SIZE], name[PATH_SIZE];
    struct arena mem = {0};
    struct stat st;

    split_path(dir, parent, name);
    struct directory ret = {.is_volume = strcmp(basename(parent), VOLUMES_SERVICE) == 0};
    const char *files = ret.is_volume ? arena_printf(&mem, "%s/" STORAGE_VOLUME_FILES, dir) : dir;
    const char *target = pool_layout_target(dir, &mem);

    ret.exists = stat(files, &st) == 0 && S_ISDIR(st.st_mode);
    ret.is_link = target && ulid_parse(&ret.pooled, bytes_str(basename(target))) == 0;
    if (ret.is_link) {
        snprintf(ret.target, sizeof(ret.target), "%s", target);
    } else {
        ret.parent = read_fingerprint(parent);
        ret.files = read_fingerprint(files);
    }
    arena_deinit(&mem);
    return ret;
}

static struct stamp make_stamp(const char *dir, const struct ulid *data)
{
    struct directory found = inspect_directory(dir);
    struct stamp ret = {.lineage = *data, .parent = found.parent, .files = found.files};

    memcpy(ret.target, found.target, sizeof(ret.target));
    return ret;
}

static bool is_unlinked(const char *dir, const struct stamp *stamp, const struct directory *found)
{
    char root[PATH_SIZE], pooled[2 * PATH_SIZE];

    if (!*stamp->target || strcmp(stamp->target, found->target) == 0)
        return false;
    snprintf(pooled, sizeof(pooled), "%s/" POOL_DIRECTORY "/%s", format_root(root, dir),
             stamp->target);
    return found->exists || access(pooled, F_OK) == 0; /* otherwise the data are missing */
}

bool lineage_is_unlinked(const char *dir, const struct ulid *data, struct buf *why)
{
    struct stamp stamp = read_stamp(dir);
    struct directory found = inspect_directory(dir);

    if (!ulid_equal(&stamp.lineage, data) || !is_unlinked(dir, &stamp, &found))
        return false;
    buf_printf(why, "%s " FAULT_TEXT_UNLINKED ": see `kith volume adopt --help`", dir);
    return true;
}

enum data_fault lineage_check(const char *dir, const struct ulid *data)
{
    struct stamp stamp = read_stamp(dir);
    struct directory found = inspect_directory(dir);
    bool same_lineage = ulid_equal(&stamp.lineage, data);

    if (same_lineage && is_unlinked(dir, &stamp, &found))
        return DATA_FAULT_FOREIGN;
    /* Release 0.3.0 created a slot's directory only when an instance needed it. */
    if (!found.exists)
        return same_lineage && !stamp.has_binding && !found.is_volume && !found.is_link
                   ? DATA_FAULT_NONE
                   : DATA_FAULT_MISSING;
    if (stamp.fault != DATA_FAULT_NONE)
        return stamp.fault;
    bool swapped = found.is_link
                       ? !ulid_equal(&found.pooled, data)
                       : stamp.files && stamp.parent == found.parent && stamp.files != found.files;

    return same_lineage && !swapped ? DATA_FAULT_NONE : DATA_FAULT_FOREIGN;
}

bool lineage_verify(const char *dir, const struct ulid *data, struct buf *why)
{
    enum data_fault fault = lineage_check(dir, data);

    if (fault != DATA_FAULT_NONE && !lineage_is_unlinked(dir, data, why))
        buf_printf(why, "%s %s: see `kith volume adopt --help`", dir, data_fault_text(fault));
    return fault == DATA_FAULT_NONE;
}

static bool is_disposable(const char *dir, const struct ulid *data, bool needs_proof)
{
    return lineage_check(dir, data) == DATA_FAULT_NONE && (!needs_proof || read_stamp(dir).copied);
}

/* ---- retaining and removing ---- */

/* An empty directory does not need to be retained. */
static bool has_entries(const char *dir)
{
    DIR *d = opendir(dir);
    const struct dirent *e;
    bool any = false;

    while (d && !any && (e = readdir(d)) != NULL)
        any = strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
    if (d)
        closedir(d);
    return any;
}

static void format_retained_path(char ret[PATH_SIZE], const char *dir, const struct ulid *id)
{
    snprintf(ret, PATH_SIZE, "%s" LINEAGE_RETAINED "%s", dir, ulid_text(id).s);
}

void lineage_forget(const char *dir)
{
    char path[2 * PATH_SIZE];

    format_stamp_path(path, dir);
    if (unlink(path) == 0)
        record_disk(dir);
}

static struct ulid make_retained_id(void)
{
    kith_time now_us = clock_wall_us();
    uint64_t ms = (uint64_t)(now_us / KITH_MS);
    struct ulid ret = {0};

    for (int i = 5; i >= 0; i--, ms >>= 8)
        ret.b[i] = (uint8_t)ms;
    memcpy(ret.b + 8, &now_us, sizeof(now_us));
    return ret;
}

/* A copy that has diverged from the lineage `current` gets an id of its own, as unidentified data do. Otherwise it
 * would be deleted with that lineage. */
static int retain_old_data(const char *dir, const struct ulid *current, struct ulid *ret,
                           struct buf *why)
{
    struct ulid id = read_stamp(dir).lineage;
    char path[PATH_SIZE];

    if (!has_entries(dir)) {
        (void)unlink(dir); /* it may be a dangling link into the storage pool */
        return 0;
    }
    format_retained_path(path, dir, &id);
    if (ulid_equal(&id, current) || lineage_check(dir, &id) != DATA_FAULT_NONE ||
        access(path, F_OK) == 0) {
        id = make_retained_id();
        format_retained_path(path, dir, &id);
    }
    if (rename(dir, path) != 0) {
        buf_printf(why, "cannot set %s aside: %s", dir, strerror(errno));
        return LINEAGE_IO_ERROR;
    }
    *ret = id;
    return 0;
}

void lineage_retire(struct buf *out, const char *dir, const struct ulid *data, bool needs_proof)
{
    char parent[PATH_SIZE], name[PATH_SIZE], retained[PATH_SIZE];
    struct ulid on_disk = read_stamp(dir).lineage;
    struct directory found = inspect_directory(dir);
    const char *doomed = NULL;
    struct buf why = {0};

    split_path(dir, parent, name);
    format_retained_path(retained, dir, data);
    buf_printf(out, "%s/.%s" LINEAGE_DELETED, parent, ulid_text(data).s);
    /* A slot's directory with another stamp may be in use. A volume's path has no other user. */
    if (!ulid_equal(&on_disk, data) && !found.is_volume)
        doomed = needs_proof ? NULL : retained;
    else if (found.is_link || !has_entries(dir) || is_disposable(dir, data, needs_proof))
        doomed = dir;
    else if (retain_old_data(dir, data, &on_disk, &why) == 0)
        lineage_forget(dir);
    if (doomed && rename(doomed, buf_cstr(out)) != 0 && errno != ENOENT) {
        buf_reset(out);
        buf_str(out, doomed);
    } else if (doomed == dir) {
        lineage_forget(dir);
    }
    buf_deinit(&why);
}

/* ---- using and replacing ---- */

void lineage_make_parents(const char *dir)
{
    char service[PATH_SIZE], data_root[PATH_SIZE], name[PATH_SIZE];

    split_path(dir, service, name);
    split_path(service, data_root, name);
    if (mkdir(data_root, 0711) == 0)
        chmod(data_root, 0711);
    if (mkdir(service, 0711) == 0)
        chmod(service, 0711);
}

static int handle_fault(const char *dir, const struct lineage_want *want, struct lineage_found *ret,
                        struct buf *why)
{
    struct ulid on_disk = read_stamp(dir).lineage;
    bool start_empty =
        want->start_empty || (ulid_equal(&want->data, &want->instance) && !want->already_created);

    if (!start_empty && want->stateful) {
        buf_printf(why, "%s %s", dir, data_fault_text(ret->fault));
        return LINEAGE_ABSENT;
    }
    ret->fault = DATA_FAULT_NONE;
    /* A cache continues with any files that are not known to be of another lineage. */
    if (ulid_equal(&on_disk, &want->data) ||
        (!start_empty && ulid_is_zero(&on_disk) && has_entries(dir)))
        return 0;
    ret->data = want->start_empty ? want->data : want->instance;
    return retain_old_data(dir, &ret->data, &ret->retained, why);
}

int lineage_prepare(const char *dir, const struct lineage_want *want, struct lineage_found *ret,
                    struct buf *why)
{
    *ret = (struct lineage_found){.data = want->data};
    if (lineage_is_hidden(dir, why))
        return LINEAGE_IO_ERROR;
    if (ulid_is_zero(&want->data)) {
        struct ulid on_disk = read_stamp(dir).lineage;

        /* With an empty directory, the stamp is a leftover of moved data. */
        ret->data = ulid_is_zero(&on_disk) || !has_entries(dir) ? want->instance : on_disk;
    } else {
        ret->fault = lineage_check(dir, &want->data);
    }
    if (lineage_is_unlinked(dir, &ret->data, why)) {
        ret->fault = DATA_FAULT_FOREIGN;
        return LINEAGE_ABSENT;
    }
    int error = ret->fault == DATA_FAULT_NONE ? 0 : handle_fault(dir, want, ret, why);

    if (!error && want->stateful && !lineage_check_disk(dir, why))
        error = LINEAGE_IO_ERROR;
    return error ? error : lineage_adopt(dir, &ret->data, why);
}

int lineage_adopt(const char *dir, const struct ulid *data, struct buf *why)
{
    lineage_make_parents(dir);
    if (mkdir(dir, 0700) == 0 || errno == EEXIST)
        return write_stamp(dir, make_stamp(dir, data), why);
    buf_printf(why, "cannot create the data directory %s: %s", dir, strerror(errno));
    return LINEAGE_IO_ERROR;
}

static void bind_stamps_in(const char *parent, struct arena *mem)
{
    DIR *slots = opendir(parent);
    struct buf why = {0};

    for (const struct dirent *e; slots && (e = readdir(slots));) {
        const char *dir = arena_printf(mem, "%s/%s", parent, e->d_name);
        struct stamp stamp = read_stamp(dir);

        if (stamp.fault == DATA_FAULT_NONE && !stamp.has_binding && has_entries(dir) &&
            lineage_check(dir, &stamp.lineage) == DATA_FAULT_NONE)
            (void)write_stamp(dir, make_stamp(dir, &stamp.lineage), &why);
    }
    if (slots)
        closedir(slots);
    buf_deinit(&why);
}

void lineage_bind_all(const char *data)
{
    struct arena mem = {0};
    const char *root = arena_printf(&mem, "%s/data", data);
    DIR *services = opendir(root);

    data_disk_record(root);
    for (const struct dirent *e; services && (e = readdir(services));) {
        if (e->d_name[0] != '.')
            bind_stamps_in(arena_printf(&mem, "%s/%s", root, e->d_name), &mem);
    }
    if (services)
        closedir(services);
    arena_deinit(&mem);
}

void lineage_create_unused(const char *dir)
{
    struct stamp stamp = read_stamp(dir);

    if (stamp.fault == DATA_FAULT_NONE && lineage_check(dir, &stamp.lineage) == DATA_FAULT_NONE &&
        lineage_check_disk(dir, /* why= */ NULL))
        (void)mkdir(dir, 0700);
}

void lineage_mark_copied(const char *dir, const struct ulid *data)
{
    struct stamp stamp = make_stamp(dir, data);
    struct buf why = {0};

    stamp.copied = true;
    (void)write_stamp(dir, stamp, &why);
    buf_deinit(&why);
}

void lineage_unbind(const char *dir, const struct ulid *data)
{
    if (lineage_check(dir, data) == DATA_FAULT_NONE)
        (void)truncate_stamp(dir);
}

void lineage_reuse(const char *dir, const char *to, const struct ulid *data, bool needs_proof)
{
    if (is_disposable(dir, data, needs_proof) && access(to, F_OK) != 0 && rename(dir, to) == 0)
        lineage_forget(dir); /* or an instance would mistake an empty directory for this data */
}

int lineage_install(const char *from, const char *dir, const struct ulid *data,
                    struct lineage_found *ret, struct buf *why)
{
    char parent[PATH_SIZE], name[PATH_SIZE];

    *ret = (struct lineage_found){.data = *data};
    split_path(dir, parent, name);
    if (lineage_is_hidden(dir, why) || retain_old_data(dir, data, &ret->retained, why) != 0 ||
        write_stamp(dir, make_stamp(from, data), why) != 0)
        return 1;
    if ((rmdir(dir) == 0 || errno == ENOENT) && rename(from, dir) == 0 && rundir_sync(parent) == 0)
        return 0;
    buf_printf(why, "cannot move %s into place: %s", dir, strerror(errno));
    return 1;
}
