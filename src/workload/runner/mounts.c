#include "workload/runner/mounts.h"

#include "core/wire/mount_traits.h"
#include "lib/base/own_user.h"
#include "lib/base/volume_names.h"
#include "workload/runner/child.h"
#include "workload/runner/handover.h"
#include "workload/runner/share.h"
#include "workload/runner/tool.h"
#include "workload/runner/volume.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"
#include "workload/runtime/writable_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGING "mounts"

struct preparation {
    const struct mounts_options *opts;
    struct arena *mem;
    unsigned staged; /* entries on the staging tmpfs */
    /* The data directory of the instance's slot (replica position); -1 until a mount needs it. */
    int slot_fd;
};

static int fail_mount(const struct preparation *p, int rc, const char *what, const char *path)
{
    snprintf(p->opts->why, p->opts->why_size, "%s %s: %s", what, path, strerror(errno));
    return rc;
}

/* Returns a new path on the staging tmpfs, which is mounted on first use, or NULL with errno. */
static char *new_staging_path(struct preparation *p)
{
    char *dir = arena_printf(p->mem, "%s/" STAGING, p->opts->bundle);
    if (p->staged == 0 && (mkdir(dir, 0700) != 0 ||
                           mount("kith", dir, "tmpfs", MS_NOSUID | MS_NODEV, "mode=0700") != 0))
        return NULL;
    return arena_printf(p->mem, "%s/%u", dir, p->staged++);
}

static const char *bind_options(bool read_only)
{
    return read_only ? "rbind,ro,rro" : "rbind"; /* rro: also the mounts below it */
}

/* Bind-mounts `fd` on the staging tmpfs, where it cannot be swapped before runc opens m->source. Closes fd. */
static int pin_source(struct preparation *p, int fd, struct container_mount *m)
{
    struct stat st;
    char *point = fstat(fd, &st) == 0 ? new_staging_path(p) : NULL;
    int rc = 0;
    if (point == NULL ||
        (S_ISDIR(st.st_mode) ? mkdir(point, 0700) : mknod(point, S_IFREG | 0600, 0)) != 0 ||
        mount(arena_printf(p->mem, "/proc/self/fd/%d", fd), point, NULL, MS_BIND | MS_REC, NULL) !=
            0)
        rc = fail_mount(p, CHILD_HOST_ERROR, "cannot mount", arena_str(p->mem, m->at));
    m->source = point;
    close(fd);
    return rc;
}

/* Replaces m->source by its `subpath`. */
static int narrow_to_subpath(struct preparation *p, struct container_mount *m, struct bytes subpath)
{
    const char *path = arena_str(p->mem, subpath);
    int fd = beneath_open_in(m->source, path, O_PATH, BENEATH_INSIDE);
    return fd >= 0 ? pin_source(p, fd, m)
                   : fail_mount(p, CHILD_INVALID, "cannot open the subpath", path);
}

/* ---- volumes ---- */

static int open_slot(struct preparation *p)
{
    const char *dir = arena_str(p->mem, p->opts->intent->data_dir);
    int rc = p->slot_fd >= 0 ? 0 : child_make_root_directory(dir, p->opts->why, p->opts->why_size);
    if (rc != 0 || p->slot_fd >= 0)
        return rc;
    p->slot_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return p->slot_fd >= 0 ? 0 : fail_mount(p, CHILD_HOST_ERROR, "cannot open", dir);
}

static int fail_volume(const struct preparation *p, struct bytes at)
{
    if (errno != ELOOP && errno != ENOTDIR)
        return fail_mount(p, CHILD_HOST_ERROR, "cannot open the volume for", arena_str(p->mem, at));
    snprintf(p->opts->why, p->opts->why_size,
             "the volume for " BYTES_FMT " is behind a symbolic link or a file in " BYTES_FMT
             ": remove that, or mount another path",
             BYTES_ARG(at), BYTES_ARG(p->opts->intent->data_dir));
    return CHILD_INVALID;
}

/* Other services may use a `shared` volume, so its owner changes only for a writer with a dedicated user id. */
static int mount_volume(struct preparation *p, int files, bool shared, bool read_only,
                        struct container_mount *m)
{
    const struct container_user *who = p->opts->user;
    int rc = shared && (read_only || !own_user_is_dedicated(who->uid))
                 ? 0
                 : handover_run(files, arena_str(p->mem, m->at), who->uid, who->gid, p->opts->why,
                                p->opts->why_size);
    if (rc == 0)
        return pin_source(p, files, m);
    close(files);
    return rc;
}

/* A nested bind mount of Compose is a subpath, and Docker creates an absent source. The new directories get the owner
 * of the volume. After a failure, narrow_to_subpath() reports the path. */
static void create_subpath(struct preparation *p, int files, struct bytes subpath)
{
    const char *child = arena_printf(p->mem, BYTES_FMT "/-", BYTES_ARG(subpath)), *name;
    struct stat volume;
    if (fstat(files, &volume) != 0)
        return;
    struct beneath_owner owner = {volume.st_uid, volume.st_gid, 0755};
    int fd = beneath_make_parent(files, child, &owner, BENEATH_INSIDE, &name);
    if (fd >= 0)
        close(fd);
}

/* The volume of a single file lacks it after `kith volume move --empty`. narrow_to_subpath() reports a failure. */
static void create_single_file(const struct preparation *p, int files)
{
    const struct container_user *who = p->opts->user;
    if (mknodat(files, BLOB_SINGLE_FILE, S_IFREG | 0644, 0) == 0 &&
        fchownat(files, BLOB_SINGLE_FILE, who->uid, who->gid, AT_SYMLINK_NOFOLLOW) != 0)
        (void)unlinkat(files, BLOB_SINGLE_FILE, 0);
}

/* Closes `dir`, which may be -1 with errno. */
static int use_volume(struct preparation *p, const struct mount_spec *spec, int dir,
                      struct container_mount *m)
{
    const char *at = arena_str(p->mem, spec->target);
    int files =
        dir >= 0 ? beneath_open(dir, STORAGE_VOLUME_FILES, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS)
                 : -1;
    int rc = files < 0 ? fail_volume(p, spec->target) : 0;
    if (rc == 0 && !spec->no_copy && !spec->subpath.len &&
        volume_fill(dir, files, p->opts->root, at) != 0) {
        rc = fail_mount(p, CHILD_HOST_ERROR, "cannot copy the image's files into the volume for",
                        at);
        close(files);
    }
    /* Bind mounts have no_copy. Any other absent subpath is an error, as in Docker. */
    if (rc == 0 && spec->no_copy && bytes_equal_str(spec->subpath, BLOB_SINGLE_FILE) &&
        volume_is_empty(files))
        create_single_file(p, files);
    else if (rc == 0 && spec->no_copy && spec->subpath.len)
        create_subpath(p, files, spec->subpath);
    if (rc == 0)
        rc = mount_volume(p, files, spec->kind == MOUNT_KIND_VOLUME, spec->read_only, m);
    if (dir >= 0)
        close(dir);
    return rc;
}

/* ---- by kind ---- */

static int prepare_volume(struct preparation *p, const struct mount_spec *spec,
                          struct container_mount *m)
{
    const char *dir =
        procenv_data_dir(p->mem, p->opts->data, bytes_str(VOLUMES_SERVICE), spec->volume);
    errno = EINVAL;
    if (dir == NULL)
        return fail_mount(p, CHILD_INVALID, "no volume for", arena_str(p->mem, spec->target));
    return use_volume(p, spec, open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), m);
}

static int prepare_slot(struct preparation *p, const struct mount_spec *spec,
                        struct container_mount *m)
{
    /* The prefix keeps these apart from `data:` volumes, which are named by their mount points. */
    const char *name = arena_printf(p->mem, "@" BYTES_FMT, BYTES_ARG(spec->volume));
    errno = EINVAL;
    int rc = volume_name_is_valid(spec->volume)
                 ? open_slot(p)
                 : fail_mount(p, CHILD_INVALID, "cannot create", name);
    if (rc != 0)
        return rc;
    if (mkdirat(p->slot_fd, name, 0700) != 0 && errno != EEXIST)
        return fail_volume(p, spec->target);
    int dir = beneath_open(p->slot_fd, name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
    if (dir >= 0 && mkdirat(dir, STORAGE_VOLUME_FILES, 0755) != 0 && errno != EEXIST) {
        rc = fail_volume(p, spec->target);
        close(dir);
        return rc;
    }
    return use_volume(p, spec, dir, m);
}

/* An entry of `volumes`: a path of the host, or a directory that is kept with the slot. */
static int prepare_path(struct preparation *p, const struct volume_spec *spec,
                        struct container_mount *m)
{
    *m = (struct container_mount){spec->target, "bind", arena_str(p->mem, spec->host),
                                  bind_options(spec->read_only)};
    if (spec->host.len > 0 && access(m->source, F_OK) != 0) {
        snprintf(p->opts->why, p->opts->why_size, "this host has no %s", m->source);
        return CHILD_HOST_ERROR;
    }
    int rc = spec->host.len > 0 ? 0 : open_slot(p);
    if (rc != 0 || spec->host.len > 0)
        return rc;
    int fd = volume_open_data(p->slot_fd, p->opts->root, arena_str(p->mem, spec->target),
                              p->opts->user, p->mem);
    return fd >= 0 ? mount_volume(p, fd, /* shared= */ false, spec->read_only, m)
                   : fail_volume(p, spec->target);
}

static int prepare_host(struct preparation *p, const struct mount_spec *spec,
                        struct container_mount *m)
{
    char *path = arena_str(p->mem, spec->host);
    m->source = path;
    if (spec->options.len > 0)
        m->options = arena_printf(p->mem, "%s," BYTES_FMT, m->options, BYTES_ARG(spec->options));
    if (access(path, F_OK) == 0)
        return 0;
    if (spec->must_exist) {
        snprintf(p->opts->why, p->opts->why_size, "this host has no %s", path);
        return CHILD_HOST_ERROR;
    }
    if (tool_run_and_wait((char *[]){"mkdir", "-p", "--", path, NULL}, NULL, 0) == 0)
        return 0;
    char *missing = arena_printf(p->mem, "%s", path);
    /* To get an errno, repeat the failed mkdir on the first missing component. */
    while (mkdir(missing, 0755) != 0 && errno == ENOENT && strrchr(missing, '/') > missing)
        *strrchr(missing, '/') = '\0';
    return fail_mount(p, CHILD_HOST_ERROR, "cannot create", path);
}

/* The files get the current time. The archive has no timestamps, so that its digest depends only on the contents. */
static int unpack_content(struct preparation *p, const struct mount_spec *spec, char *dir)
{
    char *blob = storage_blob_path(p->mem, p->opts->data, spec->content);
    char *incoming = arena_printf(p->mem, "%s.new", dir);
    char *argv[] = {"tar",    "--extract", "--touch",     "--numeric-owner", "--force-local",
                    "--file", blob,        "--directory", incoming,          NULL};
    if (!rundir_make(p->opts->content, 0700))
        return fail_mount(p, CHILD_HOST_ERROR, "cannot create", p->opts->content);
    if (access(incoming, F_OK) == 0)
        tool_remove_tree(incoming);
    if (access(blob, R_OK) != 0 || mkdir(incoming, 0755) != 0)
        return fail_mount(p, CHILD_HOST_ERROR, "cannot unpack", blob);
    if (tool_run_and_wait(argv, NULL, 0) != 0) {
        snprintf(p->opts->why, p->opts->why_size, "tar could not unpack the files for " BYTES_FMT,
                 BYTES_ARG(spec->target));
        return CHILD_HOST_ERROR;
    }
    /* A power loss must not leave a kept directory with empty files. */
    int fd = open(incoming, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd < 0 || syncfs(fd) != 0 || rename(incoming, dir) != 0
                 ? fail_mount(p, CHILD_HOST_ERROR, "cannot unpack", blob)
                 : 0;
    if (fd >= 0)
        close(fd);
    return rc;
}

static int prepare_content(struct preparation *p, const struct mount_spec *spec,
                           struct container_mount *m)
{
    char *dir =
        arena_printf(p->mem, "%s/%td", p->opts->content, spec - p->opts->intent->container.mounts);
    m->source = dir;
    return access(dir, F_OK) == 0 ? 0 : unpack_content(p, spec, dir);
}

/* Replaces m->source, the unpacked archive, by the slot's copy of its file. */
static int use_writable_file(struct preparation *p, const struct mount_spec *spec,
                             struct container_mount *m)
{
    int rc = open_slot(p);
    if (rc != 0)
        return rc;
    writable_files_prune(arena_printf(p->mem, "/proc/self/fd/%d", p->slot_fd), p->opts->data,
                         WRITABLE_FILES_OBSOLETE, p->mem);
    int fd = writable_files_open(p->slot_fd, spec, m->source, p->mem);
    if (fd < 0 && errno == EINVAL) /* a subpath that only has the name of a single file */
        return narrow_to_subpath(p, m, spec->subpath);
    return fd >= 0 ? pin_source(p, fd, m)
                   : fail_mount(p, CHILD_HOST_ERROR, "cannot keep a copy of",
                                arena_str(p->mem, spec->target));
}

/* runc cannot create the mount points of nested volumes inside a read-only bind mount of Compose. */
static void create_mount_points(struct preparation *p, const struct mount_spec *outer,
                                const char *source)
{
    const struct container_spec *container = &p->opts->intent->container;
    int dir = open(source, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return;
    for (uint32_t i = 0; i < container->mounts_n; i++) {
        const struct mount_spec *inner = &container->mounts[i];
        size_t skip = outer->target.len + 1;
        if (inner->kind == MOUNT_KIND_VOLUME && inner->target.len > skip &&
            !bytes_equal_str(inner->subpath, BLOB_SINGLE_FILE) &&
            mount_path_is_within(outer->target, inner->target))
            create_subpath(p, dir, bytes_of(inner->target.data + skip, inner->target.len - skip));
    }
    close(dir);
}

/* The subpath has been mounted, so this does not follow a link out of the archive. */
static int set_owner(const struct preparation *p, const struct mount_spec *spec, const char *path)
{
    if (((spec->uid || spec->gid) && chown(path, spec->uid, spec->gid) != 0) ||
        (spec->mode && chmod(path, spec->mode & 0777) != 0))
        return fail_mount(p, CHILD_HOST_ERROR, "cannot set the owner of",
                          arena_str(p->mem, spec->target));
    return 0;
}

static int prepare_secret(struct preparation *p, const struct mount_spec *spec,
                          struct container_mount *m)
{
    const struct run_secrets *all = p->opts->secrets;
    const struct run_secret *secret = NULL;
    for (uint32_t i = 0; i < all->secrets_n; i++)
        if (bytes_equal(all->secrets[i].use.name, spec->secret))
            secret = &all->secrets[i];
    errno = ENOKEY;
    char *path = secret != NULL ? new_staging_path(p) : NULL;
    if (path == NULL ||
        rundir_write(arena_printf(p->mem, "%s/" STAGING, p->opts->bundle), strrchr(path, '/') + 1,
                     secret->value, /* sync= */ false) != 0 ||
        chmod(path, 0444) != 0)
        return fail_mount(p, CHILD_HOST_ERROR, "cannot provide the secret",
                          arena_str(p->mem, spec->secret));
    m->source = path;
    m->options = "bind,ro,nosuid,nodev";
    return 0;
}

static int resolve_server(const struct preparation *p, struct container_mount *m)
{
    const char *unknown = share_resolve_server(m, p->mem);
    errno = ENXIO;
    return unknown != NULL
               ? fail_mount(p, CHILD_HOST_ERROR, "cannot resolve the file server", unknown)
               : 0;
}

static int prepare_mount(struct preparation *p, const struct mount_spec *spec,
                         struct container_mount *m)
{
    const char *options = arena_printf(p->mem, "%s%s" BYTES_FMT, spec->read_only ? "ro" : "rw",
                                       spec->options.len > 0 ? "," : "", BYTES_ARG(spec->options));
    int rc = 0;
    *m = (struct container_mount){
        .at = spec->target, .type = "bind", .options = bind_options(spec->read_only)};
    switch (spec->kind) {
    case MOUNT_KIND_VOLUME:
        rc = prepare_volume(p, spec, m);
        break;
    case MOUNT_KIND_SLOT:
        rc = prepare_slot(p, spec, m);
        break;
    case MOUNT_KIND_HOST:
        return prepare_host(p, spec, m);
    case MOUNT_KIND_CONTENT:
        rc = prepare_content(p, spec, m);
        break;
    case MOUNT_KIND_SECRET:
        rc = prepare_secret(p, spec, m);
        break;
    case MOUNT_KIND_TMPFS:
        *m = (struct container_mount){spec->target, "tmpfs", "tmpfs",
                                      arena_printf(p->mem, "noexec,nosuid,nodev,%s", options)};
        return 0;
    case MOUNT_KIND_DEVICE:
        *m = (struct container_mount){spec->target, arena_str(p->mem, spec->type),
                                      arena_str(p->mem, spec->host), options};
        return resolve_server(p, m);
    }
    /* The container of `kith run` has no successor that could use its writes. */
    if (rc == 0 && mount_is_writable_file(spec) && !p->opts->intent->container.attached)
        rc = use_writable_file(p, spec, m);
    else if (rc == 0 && spec->subpath.len > 0)
        rc = narrow_to_subpath(p, m, spec->subpath);
    if (rc == 0 && spec->read_only && (spec->kind == MOUNT_KIND_CONTENT || spec->no_copy))
        create_mount_points(p, spec, m->source);
    if (rc == 0)
        rc = set_owner(p, spec, m->source);
    return rc;
}

static int prepare_hostname(struct preparation *p, struct container_mount *m)
{
    struct bytes line = bytes_str(
        arena_printf(p->mem, BYTES_FMT "\n", BYTES_ARG(p->opts->intent->container.hostname)));
    const char *dir = arena_printf(p->mem, "%s/" CONTAINER_ETC, p->opts->bundle);
    *m = (struct container_mount){bytes_str("/etc/hostname"), "bind",
                                  arena_printf(p->mem, "%s/hostname", dir),
                                  p->opts->intent->container.read_only ? "bind,ro" : "bind"};
    if (rundir_write(dir, "hostname", line, /* sync= */ false) != 0 || chmod(m->source, 0644) != 0)
        return fail_mount(p, CHILD_HOST_ERROR, "cannot write", m->source);
    return 0;
}

/* ---- all mounts ---- */

/* Sorts by path length, which puts parents first. Stable, so that the later of two equal mount points wins. */
static void sort_outer_first(struct container_mount *all, uint32_t n)
{
    for (uint32_t i = 1; i < n; i++) {
        struct container_mount m = all[i];
        uint32_t at = i;
        for (; at > 0 && all[at - 1].at.len > m.at.len; at--)
            all[at] = all[at - 1];
        all[at] = m;
    }
}

int mounts_prepare(const struct mounts_options *o, const struct container_mount **ret,
                   uint32_t *ret_n)
{
    const struct container_spec *spec = &o->intent->container;
    struct preparation p = {.opts = o, .mem = o->mem, .slot_fd = -1};
    struct container_mount *all =
        arena_array(o->mem, 1 + spec->volumes_n + spec->mounts_n, sizeof *all);
    uint32_t order[CONTAINER_SPEC_VOLUMES_MAX_ITEMS], n = 0;
    int rc = spec->hostname.len > 0 ? prepare_hostname(&p, &all[n++]) : 0;
    /* Fill an outer volume before creating another inside it. */
    container_volume_order(spec, order);
    for (uint32_t i = 0; rc == 0 && i < spec->volumes_n; i++)
        rc = prepare_path(&p, &spec->volumes[order[i]], &all[n++]);
    for (uint32_t i = 0; rc == 0 && i < spec->mounts_n; i++)
        rc = prepare_mount(&p, &spec->mounts[i], &all[n++]);
    if (p.slot_fd >= 0)
        close(p.slot_fd);
    sort_outer_first(all, n);
    *ret = all;
    *ret_n = n;
    return rc;
}

void mounts_release(const char *bundle, struct arena *mem)
{
    umount2(arena_printf(mem, "%s/" STAGING, bundle), MNT_DETACH);
}
