#include "runner/mounts.h"

#include "base/volume_names.h"
#include "runner/child.h"
#include "runner/tool.h"
#include "runner/volume.h"
#include "runtime/procenv.h"
#include "runtime/rundir.h"
#include "runtime/storage_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STAGING "mounts"

struct preparation {
    const struct mounts_order *order;
    struct arena *mem;
    unsigned staged; /* entries on the staging tmpfs */
};

static int fail(const struct preparation *p, int rc, const char *what, const char *path)
{
    snprintf(p->order->why, p->order->why_size, "%s %s: %s", what, path, strerror(errno));
    return rc;
}

/* A new name on the staging tmpfs, which is mounted on first use. NULL with errno. */
static char *stage(struct preparation *p)
{
    char *dir = arena_printf(p->mem, "%s/" STAGING, p->order->box);
    if (p->staged == 0 && (mkdir(dir, 0700) != 0 ||
                           mount("kith", dir, "tmpfs", MS_NOSUID | MS_NODEV, "mode=0700") != 0))
        return NULL;
    return arena_printf(p->mem, "%s/%u", dir, p->staged++);
}

static const char *bind_options(bool read_only)
{
    return read_only ? "rbind,ro,rro" : "rbind"; /* rro: also the mounts below it */
}

/* Replaces m->source by what is at `subpath` below it. */
static int narrow(struct preparation *p, struct container_mount *m, struct bytes subpath)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC,
                           .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
    const char *path = arena_str(p->mem, subpath);
    struct stat st;
    int base = open(m->source, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = base >= 0 ? (int)syscall(SYS_openat2, base, path, &how, sizeof how) : -1;
    int rc =
        fd < 0 || fstat(fd, &st) != 0 ? fail(p, CHILD_WRONG, "cannot open the subpath", path) : 0;
    char *point = rc == 0 ? stage(p) : NULL;
    if (rc == 0 &&
        (point == NULL ||
         (S_ISDIR(st.st_mode) ? mkdir(point, 0700) : mknod(point, S_IFREG | 0600, 0)) != 0 ||
         mount(arena_printf(p->mem, "/proc/self/fd/%d", fd), point, NULL, MS_BIND, NULL) != 0))
        rc = fail(p, CHILD_HOST, "cannot mount the subpath", path);
    m->source = point;
    if (fd >= 0)
        close(fd);
    if (base >= 0)
        close(base);
    return rc;
}

/* ---- by kind ---- */

static int use_volume(struct preparation *p, const struct mount_spec *spec, const char *dir,
                      struct container_mount *m)
{
    m->source = arena_printf(p->mem, "%s/" STORAGE_VOLUME_FILES, dir);
    if (access(m->source, F_OK) != 0) {
        snprintf(
            p->order->why, p->order->why_size,
            "the volume for " BYTES_FMT
            " is missing from this host's disk (%s): restore it, or start without its data by `kith volume move --empty`",
            BYTES_ARG(spec->at), dir);
        return CHILD_WRONG;
    }
    if (!spec->no_copy && !spec->subpath.len &&
        volume_fill(dir, p->order->root, arena_str(p->mem, spec->at), p->mem) != 0)
        return fail(p, CHILD_HOST, "cannot copy the image's files into", dir);
    return 0;
}

static int prepare_volume(struct preparation *p, const struct mount_spec *spec,
                          struct container_mount *m)
{
    const char *dir =
        procenv_data_dir(p->mem, p->order->data, bytes_str(VOLUMES_SERVICE), spec->volume);
    errno = EINVAL;
    return dir != NULL ? use_volume(p, spec, dir, m)
                       : fail(p, CHILD_WRONG, "no volume for", arena_str(p->mem, spec->at));
}

static int prepare_slot(struct preparation *p, const struct mount_spec *spec,
                        struct container_mount *m)
{
    const struct child_user root = {0};
    const char *slot = arena_str(p->mem, p->order->intent->data_dir);
    /* The prefix keeps these apart from `data:` volumes, which are named by their mount points. */
    const char *dir = arena_printf(p->mem, "%s/@" BYTES_FMT, slot, BYTES_ARG(spec->volume));
    errno = EINVAL;
    if (!volume_name_ok(spec->volume))
        return fail(p, CHILD_WRONG, "cannot create", dir);
    if (child_make_folder(slot, &root, p->order->why, p->order->why_size) != 0)
        return CHILD_HOST;
    if ((mkdir(dir, 0700) != 0 && errno != EEXIST) ||
        (mkdir(arena_printf(p->mem, "%s/" STORAGE_VOLUME_FILES, dir), 0755) != 0 &&
         errno != EEXIST))
        return fail(p, CHILD_HOST, "cannot create", dir);
    return use_volume(p, spec, dir, m);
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
        snprintf(p->order->why, p->order->why_size, "this host has no %s", path);
        return CHILD_HOST;
    }
    if (tool_wait((char *[]){"mkdir", "-p", "--", path, NULL}, NULL, 0) == 0)
        return 0;
    (void)mkdir(path, 0755); /* for errno */
    return fail(p, CHILD_HOST, "cannot create", path);
}

/* The files get the present time: the archive has none, so that its digest depends on the contents alone. */
static int unpack(struct preparation *p, const struct mount_spec *spec, char *dir)
{
    char *blob = storage_blob_path(p->mem, p->order->data, spec->content);
    char *incoming = arena_printf(p->mem, "%s.new", dir);
    char *argv[] = {"tar",    "--extract", "--touch",     "--numeric-owner", "--force-local",
                    "--file", blob,        "--directory", incoming,          NULL};
    mkdir(p->order->content, 0700);
    if (access(incoming, F_OK) == 0)
        tool_remove(incoming);
    if (access(blob, R_OK) != 0 || mkdir(incoming, 0755) != 0)
        return fail(p, CHILD_HOST, "cannot unpack", blob);
    if (tool_wait(argv, NULL, 0) != 0) {
        snprintf(p->order->why, p->order->why_size, "tar could not unpack the files for " BYTES_FMT,
                 BYTES_ARG(spec->at));
        return CHILD_HOST;
    }
    /* A power loss must not leave a kept directory with empty files. */
    int fd = open(incoming, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd < 0 || syncfs(fd) != 0 || rename(incoming, dir) != 0
                 ? fail(p, CHILD_HOST, "cannot unpack", blob)
                 : 0;
    if (fd >= 0)
        close(fd);
    return rc;
}

static int prepare_content(struct preparation *p, const struct mount_spec *spec,
                           struct container_mount *m)
{
    char *dir = arena_printf(p->mem, "%s/%td", p->order->content,
                             spec - p->order->intent->container.mounts);
    m->source = dir;
    return access(dir, F_OK) == 0 ? 0 : unpack(p, spec, dir);
}

/* The subpath has been mounted, so this does not follow a link out of the archive. */
static int set_owner(const struct preparation *p, const struct mount_spec *spec, const char *path)
{
    if (((spec->uid || spec->gid) && chown(path, spec->uid, spec->gid) != 0) ||
        (spec->mode && chmod(path, spec->mode & 0777) != 0))
        return fail(p, CHILD_HOST, "cannot set the owner of", arena_str(p->mem, spec->at));
    return 0;
}

static int prepare_secret(struct preparation *p, const struct mount_spec *spec,
                          struct container_mount *m)
{
    const struct run_secrets *all = p->order->secrets;
    const struct run_secret *secret = NULL;
    for (uint32_t i = 0; i < all->secrets_n; i++)
        if (bytes_equal(all->secrets[i].use.name, spec->secret))
            secret = &all->secrets[i];
    errno = ENOKEY;
    char *path = secret != NULL ? stage(p) : NULL;
    if (path == NULL ||
        rundir_write(arena_printf(p->mem, "%s/" STAGING, p->order->box), strrchr(path, '/') + 1,
                     secret->value, /* sync= */ false) != 0 ||
        chmod(path, 0444) != 0)
        return fail(p, CHILD_HOST, "cannot provide the secret", arena_str(p->mem, spec->secret));
    m->source = path;
    m->options = "bind,ro,nosuid,nodev";
    return 0;
}

static int prepare_one(struct preparation *p, const struct mount_spec *spec,
                       struct container_mount *m)
{
    const char *options = arena_printf(p->mem, "%s%s" BYTES_FMT, spec->read_only ? "ro" : "rw",
                                       spec->options.len > 0 ? "," : "", BYTES_ARG(spec->options));
    int rc = 0;
    *m = (struct container_mount){
        .at = spec->at, .type = "bind", .options = bind_options(spec->read_only)};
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
        *m = (struct container_mount){spec->at, "tmpfs", "tmpfs",
                                      arena_printf(p->mem, "noexec,nosuid,nodev,%s", options)};
        return 0;
    case MOUNT_KIND_DEVICE:
        *m = (struct container_mount){spec->at, arena_str(p->mem, spec->type),
                                      arena_str(p->mem, spec->host), options};
        return 0;
    }
    if (rc == 0 && spec->subpath.len > 0)
        rc = narrow(p, m, spec->subpath);
    if (rc == 0 && (spec->kind == MOUNT_KIND_CONTENT || spec->kind == MOUNT_KIND_SECRET))
        rc = set_owner(p, spec, m->source);
    return rc;
}

static int prepare_hostname(struct preparation *p, struct container_mount *m)
{
    struct bytes line = bytes_str(
        arena_printf(p->mem, BYTES_FMT "\n", BYTES_ARG(p->order->intent->container.hostname)));
    const char *dir = arena_printf(p->mem, "%s/" CONTAINER_ETC, p->order->box);
    *m = (struct container_mount){bytes_str("/etc/hostname"), "bind",
                                  arena_printf(p->mem, "%s/hostname", dir),
                                  p->order->intent->container.read_only ? "bind,ro" : "bind"};
    if (rundir_write(dir, "hostname", line, /* sync= */ false) != 0 || chmod(m->source, 0644) != 0)
        return fail(p, CHILD_HOST, "cannot write", m->source);
    return 0;
}

/* ---- all of them ---- */

/* A mount point is longer than those above it. Stable, so that the later of two equal ones wins. */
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

int mounts_prepare(const struct mounts_order *o, const struct container_mount **ret,
                   uint32_t *ret_n)
{
    const struct container_spec *spec = &o->intent->container;
    struct preparation p = {.order = o, .mem = o->mem};
    struct container_mount *all =
        arena_array(o->mem, 1 + spec->volumes_n + spec->mounts_n, sizeof *all);
    const char *const *paths;
    uint32_t n = 0;
    int rc = volume_folders(&paths, o->intent, o->root, o->user, o->mem, o->why, o->why_size);
    if (rc == 0 && spec->hostname.len > 0)
        rc = prepare_hostname(&p, &all[n++]);
    for (uint32_t i = 0; rc == 0 && i < spec->volumes_n; i++)
        all[n++] = (struct container_mount){spec->volumes[i].at, "bind", paths[i],
                                            bind_options(spec->volumes[i].read_only)};
    for (uint32_t i = 0; rc == 0 && i < spec->mounts_n; i++)
        rc = prepare_one(&p, &spec->mounts[i], &all[n++]);
    sort_outer_first(all, n);
    *ret = all;
    *ret_n = n;
    return rc;
}

void mounts_release(const char *box, struct arena *mem)
{
    umount2(arena_printf(mem, "%s/" STAGING, box), MNT_DETACH);
}
