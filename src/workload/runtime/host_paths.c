#include "workload/runtime/host_paths.h"

#include "core/wire/mount_traits.h"
#include "lib/base/fnv.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define MOUNT_TABLE "/proc/self/mounts"
#define FSTAB       "/etc/fstab"

struct host_path {
    const char *path;
    bool must_exist;
    const char *data, *records;
    const char *mount_file, *service_file; /* in `records` */
    struct bytes service_id; /* empty for the probe before an update, which has no run directory */
    bool is_one_off;         /* the container of `kith run` */
    struct buf *why;
    struct arena *mem;
};

struct file_system {
    const char *point;
    bool is_in_memory;
};

static bool is_within(const char *directory, const char *path)
{
    return mount_path_is_within(bytes_str(directory), bytes_str(path));
}

/* autofs only stands in for a file system that is not mounted yet. */
static bool holds_files(const struct mntent *e)
{
    return e->mnt_dir[0] == '/' && strcmp(e->mnt_type, "autofs") != 0 &&
           (!hasmntopt(e, MNTOPT_NOAUTO) || hasmntopt(e, "x-systemd.automount"));
}

/* Returns the innermost file system of the table that contains the path. */
static struct file_system find_file_system(const char *table, const char *path, struct arena *mem)
{
    struct file_system found = {.point = "/"};
    FILE *file = setmntent(table, "re");
    char line[3 * PATH_MAX];

    for (struct mntent e; file && getmntent_r(file, &e, line, sizeof(line));) {
        for (size_t n = strlen(e.mnt_dir); n > 1 && e.mnt_dir[n - 1] == '/'; n--)
            e.mnt_dir[n - 1] = '\0';
        if (holds_files(&e) && is_within(e.mnt_dir, path) && is_within(found.point, e.mnt_dir))
            found = (struct file_system){arena_printf(mem, "%s", e.mnt_dir),
                                         strcmp(e.mnt_type, "tmpfs") == 0};
    }
    if (file)
        endmntent(file);
    return found;
}

static bool is_mounted(const char *point, struct arena *mem)
{
    return strcmp(find_file_system(MOUNT_TABLE, point, mem).point, point) == 0;
}

/* As realpath(), but the end of the path may be missing. */
static const char *resolve_links(const char *path, struct arena *mem)
{
    char resolved[PATH_MAX], *existing = arena_printf(mem, "%s", path);

    while (!realpath(existing, resolved)) {
        char *slash = strrchr(existing, '/');

        if (!slash || slash == existing)
            return path;
        *slash = '\0';
    }
    return arena_printf(mem, "%s%s", resolved, path + strlen(existing));
}

/* Opening the directory also triggers an automount. */
static bool has_content(const char *path)
{
    DIR *dir = opendir(path);
    bool found = !dir && errno == ENOTDIR;

    for (const struct dirent *e; dir && !found && (e = readdir(dir));)
        found = strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
    if (dir)
        closedir(dir);
    return found;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;

    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* Whether a later mount covers files that `path` has on the file system at `recorded`. A clone of that mount lacks the
 * mounts below it. Where the kernel refuses to make one, an empty path is taken as the sign. */
static bool is_hidden(const char *path, const char *recorded, struct arena *mem)
{
    const char *current = find_file_system(MOUNT_TABLE, path, mem).point;

    if (!*recorded || strcmp(current, recorded) == 0 || !is_within(recorded, current) ||
        !is_mounted(recorded, mem))
        return false;
    int clone = open_tree(AT_FDCWD, recorded, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);

    if (clone < 0)
        return !has_content(path);
    const char *covered = arena_printf(mem, "/proc/self/fd/%d/%s", clone, path + strlen(recorded));
    bool hides = has_content(covered) && !is_same_file(covered, path);

    close(clone);
    return hides;
}

static const char *read_mount_point(const struct host_path *p)
{
    return arena_str(p->mem, rundir_read(p->records, p->mount_file, p->mem));
}

static bool was_used_by_service(const struct host_path *p)
{
    struct bytes id = rundir_read(p->records, p->service_file, p->mem);

    return id.len && (!p->service_id.len || bytes_equal(id, p->service_id));
}

static bool check_path(const struct host_path *p)
{
    bool is_empty = !has_content(p->path), is_missing = access(p->path, F_OK) != 0;
    const char *path = resolve_links(p->path, p->mem);
    const char *current = find_file_system(MOUNT_TABLE, path, p->mem).point;
    const char *configured = find_file_system(FSTAB, path, p->mem).point;
    const char *recorded = read_mount_point(p);

    if (is_missing && p->must_exist)
        return true;
    /* A path on an unrelated file system is a link that was pointed at another disk. */
    if (*recorded && !is_mounted(recorded, p->mem) && (is_missing || is_within(current, recorded)))
        buf_printf(p->why, "%s: %s is not mounted. Mount it, or %s%sdelete %s/%s to do without it",
                   p->path, recorded,
                   is_empty && strcmp(configured, recorded) == 0 ? "remove it from " FSTAB " and "
                                                                 : "",
                   is_missing ? "create the path and " : "", p->records, p->mount_file);
    else if (is_hidden(path, recorded, p->mem))
        buf_printf(p->why,
                   "%s: the mount at %s hides its files. Unmount it, or delete %s/%s if they were "
                   "copied to it with the service stopped",
                   p->path, current, p->records, p->mount_file);
    else if (is_empty && !is_within(configured, current))
        buf_printf(p->why, "%s: %s is not mounted. Mount it, or remove it from " FSTAB, p->path,
                   configured);
    else if (is_missing && was_used_by_service(p))
        buf_printf(p->why, "%s: it has disappeared. Bring it back, or create it to start empty",
                   p->path);
    else
        return true;
    return false;
}

static bool write_record(const struct host_path *p, const char *file, struct bytes content)
{
    return bytes_equal(rundir_read(p->records, file, p->mem), content) ||
           (rundir_make(p->records, 0700) && rundir_sync(p->data) == 0 &&
            rundir_write(p->records, file, content, /* sync= */ true) == 0);
}

static bool is_temporary(const char *path, struct file_system fs)
{
    const char *directory = is_within("/tmp", path) ? "/tmp" : "/var/tmp";

    return fs.is_in_memory || (is_within(directory, path) && is_within(fs.point, directory));
}

static bool record_location(const struct host_path *p, const char *location)
{
    struct file_system fs = find_file_system(MOUNT_TABLE, location, p->mem);

    return is_temporary(location, fs) ||
           (write_record(p, p->mount_file, bytes_str(fs.point)) &&
            (p->is_one_off || write_record(p, p->service_file, p->service_id)));
}

static bool record_path(const struct host_path *p)
{
    return record_location(p, resolve_links(p->path, p->mem));
}

static bool adopt_path(const struct host_path *p)
{
    if (!rundir_read(p->records, p->mount_file, p->mem).len)
        return record_location(p, p->path);
    return p->is_one_off || write_record(p, p->service_file, p->service_id);
}

static struct bytes read_service_id(const char *data, const struct run_intent *intent,
                                    struct arena *mem)
{
    const char *dir = arena_printf(mem, "%s/run/%s", data, ulid_text(&intent->instance).s);
    struct run_source source;

    if (!rundir_read_source(dir, &source, mem))
        return (struct bytes){0};
    return arena_bytes(mem, bytes_str(ulid_text(&source.service_id).s));
}

/* The entries of `mounts`, and then those of `volumes`. */
static struct mount_spec mount_at(const struct container_spec *spec, uint32_t index)
{
    if (index < spec->mounts_n)
        return spec->mounts[index];
    return (struct mount_spec){.kind = MOUNT_KIND_HOST,
                               .host = spec->volumes[index - spec->mounts_n].host,
                               .must_exist = true};
}

/* Stops when `visit` returns false. */
static bool visit_paths(const char *data, const struct run_intent *intent,
                        bool (*visit)(const struct host_path *p), struct buf *why)
{
    const struct container_spec *spec = &intent->container;
    struct arena mem = {0};
    bool ok = true;

    for (uint32_t i = 0; ok && i < spec->mounts_n + spec->volumes_n; i++) {
        struct mount_spec m = mount_at(spec, i);

        if (!m.host.len || !mount_is_host_data(&m))
            continue;
        const char *hash = arena_printf(&mem, "%016" PRIx64, fnv_add(FNV_INITIAL, m.host));

        ok = visit(&(struct host_path){
            .path = arena_str(&mem, m.host),
            .must_exist = m.must_exist,
            .data = data,
            .records = arena_printf(&mem, "%s/host-paths", data),
            .mount_file = hash,
            .service_file = arena_printf(&mem, "%s." BYTES_FMT, hash, BYTES_ARG(intent->service)),
            .service_id = read_service_id(data, intent, &mem),
            .is_one_off = spec->attached,
            .why = why,
            .mem = &mem});
    }
    arena_deinit(&mem);
    return ok;
}

bool host_paths_check(const char *data, const struct run_intent *intent, struct buf *why)
{
    return visit_paths(data, intent, check_path, why);
}

bool host_paths_record(const char *data, const struct run_intent *intent)
{
    return visit_paths(data, intent, record_path, /* why= */ NULL);
}

bool host_paths_adopt(const char *data, const struct run_intent *intent)
{
    return visit_paths(data, intent, adopt_path, /* why= */ NULL);
}

static bool check_visible(const struct host_path *p)
{
    if (!is_hidden(p->path, read_mount_point(p), p->mem))
        return true;
    buf_str(p->why, p->path);
    return false;
}

bool host_paths_find_hidden(const char *data, struct buf *ret_path)
{
    struct arena mem = {0};
    DIR *instances = opendir(arena_printf(&mem, "%s/run", data));
    bool found = false;

    for (const struct dirent *e; instances && !found && (e = readdir(instances));
         arena_reset(&mem)) {
        const char *dir = arena_printf(&mem, "%s/run/%s", data, e->d_name);
        struct run_intent intent;
        struct run_exit end;

        found = rundir_read_intent(dir, &intent, &mem) && !rundir_read_exit(dir, &end) &&
                !visit_paths(data, &intent, check_visible, ret_path);
    }
    if (instances)
        closedir(instances);
    arena_deinit(&mem);
    return found;
}

static bool find_special_file(char *root, struct buf *why)
{
    FTS *walk = fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR,
                         /* compar= */ NULL);
    const FTSENT *entry;

    if (!walk) {
        buf_printf(why, "%s cannot be searched for sockets", root);
        return true;
    }
    while ((entry = fts_read(walk)) != NULL && entry->fts_info != FTS_DEFAULT)
        continue;
    bool found = entry != NULL;

    if (found)
        buf_printf(why, "%s is a socket, pipe or device", entry->fts_path);
    fts_close(walk);
    return found;
}

bool host_paths_find_special_file(const struct container_spec *container, struct buf *why)
{
    struct arena mem = {0};
    bool found = false;

    for (uint32_t k = 0; !found && k < container->mounts_n; k++) {
        const struct mount_spec *m = &container->mounts[k];

        if (m->kind == MOUNT_KIND_HOST && !bytes_equal_str(m->host, "/usr"))
            found = find_special_file(arena_str(&mem, m->host), why);
    }
    arena_deinit(&mem);
    return found;
}
