#include "client/deploy/builder_image.h"

#include "formats/compose/scalars.h"
#include "formats/view/diagnostics.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define HOST_ROOT   "/.host"
#define SEARCH_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* A file or directory of the host that the builder sees. */
struct shared_path {
    const char *source; /* on the host, without symbolic links */
    const char *target, *parent;
    bool is_directory;
    struct shared_path *next;
};

struct builder_root {
    const char *directory;
    struct shared_path *shared, **end;
    struct arena *mem;
};

/* ---- the child ---- */

static void check_step(bool ok, const char *verb, const char *path)
{
    if (ok)
        return;
    dprintf(STDERR_FILENO, "cannot %s %s in the builder image: %s\n", verb, path, strerror(errno));
    _exit(SPAWN_EXEC_FAILED);
}

static void mount_shared_path(const struct shared_path *p)
{
    struct stat st;

    if (lstat(p->target, &st) == 0 && S_ISLNK(st.st_mode))
        unlink(p->target);
    errno = -file_make_directory(p->is_directory ? p->target : p->parent, 0755);
    check_step(errno == 0 && (p->is_directory || access(p->target, F_OK) == 0 ||
                              mknod(p->target, S_IFREG | 0600, 0) == 0),
               "create", p->target);
    check_step(mount(p->source, p->target, NULL, MS_BIND | MS_REC, NULL) == 0, "mount", p->target);
}

/* The mounts follow the change of the root, so that the image's symbolic links cannot lead them into the host. */
static void enter_root(const void *arg)
{
    const struct builder_root *root = arg;

    check_step(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
                   chdir(root->directory) == 0 &&
                   (mkdir("." HOST_ROOT, 0700) == 0 || errno == EEXIST) &&
                   syscall(SYS_pivot_root, ".", "." HOST_ROOT) == 0 && chdir("/") == 0,
               "enter", "/");
    for (const struct shared_path *p = root->shared; p; p = p->next)
        mount_shared_path(p);
    check_step(umount2(HOST_ROOT, MNT_DETACH) == 0, "unmount", HOST_ROOT);
    setenv("PATH", SEARCH_PATH, /* overwrite= */ 1);
}

/* ---- what it sees of the host ---- */

/* Skips what the host lacks. */
static void share_path_at(struct builder_root *root, const char *path, const char *target)
{
    char real[PATH_MAX];
    struct stat st;

    if (!path || *path != '/' || !realpath(path, real) || stat(real, &st) != 0)
        return;
    struct shared_path *p = *root->end = arena_alloc(root->mem, sizeof(*p));

    *p = (struct shared_path){.source = arena_printf(root->mem, HOST_ROOT "%s", real),
                              .target = target,
                              .parent = scalars_directory_of(root->mem, target),
                              .is_directory = S_ISDIR(st.st_mode)};
    root->end = &p->next;
}

/* The files are those of containers-registries.conf(5), containers-policy.json(5), containers-certs.d(5) and
 * containers-auth.json(5). */
static void share_settings(struct builder_root *root)
{
    static const struct {
        const char *variable,
            *path; /* the path is appended to the variable's value, if it has one */
    } all[] = {{NULL, "/etc/hosts"},
               {NULL, "/etc/resolv.conf"},
               {NULL, "/etc/ssl/certs/ca-certificates.crt"},
               {NULL, "/etc/containers/certs.d"},
               {NULL, "/etc/containers/policy.json"},
               {NULL, "/etc/containers/registries.conf"},
               {NULL, "/etc/containers/registries.conf.d"},
               {NULL, "/etc/containers/registries.d"},
               {NULL, "/etc/docker/certs.d"},
               {NULL, "/run/containers/0/auth.json"},
               {NULL, "/root/.docker/config.json"}, /* if HOME is not set */
               {"CONTAINERS_REGISTRIES_CONF", ""},
               {"DOCKER_CONFIG", "/config.json"},
               {"HOME", "/.config/containers"},
               {"HOME", "/.docker/config.json"},
               {"REGISTRY_AUTH_FILE", ""},
               {"SSL_CERT_DIR", ""},
               {"SSL_CERT_FILE", ""},
               {"XDG_CONFIG_HOME", "/containers/auth.json"},
               {"XDG_RUNTIME_DIR", "/containers/auth.json"}};

    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        const char *prefix = all[i].variable ? getenv(all[i].variable) : "";
        const char *path = prefix ? arena_printf(root->mem, "%s%s", prefix, all[i].path) : NULL;

        share_path_at(root, path, path);
    }
}

static const struct builder_root *plan_root(const char *directory, const struct build_sandbox *s,
                                            struct arena *mem)
{
    const char *const paths[] = {"/dev", "/proc", "/sys", s->base};
    struct builder_root *root = arena_alloc(mem, sizeof(*root));

    *root = (struct builder_root){.directory = directory, .end = &root->shared, .mem = mem};
    /* buildah puts large files there. */
    share_path_at(root, s->directory, "/var/tmp");
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
        share_path_at(root, paths[i], paths[i]);
    share_settings(root);
    return root;
}

/* ---- opening ---- */

/* Returns the output of the host's buildah, or NULL. */
static const char *run_buildah(struct image_work *w, const char *const *argv)
{
    struct image_command c = {.argv = argv};

    return image_work_run(w, &c) ? c.printed : NULL;
}

/* Returns the root directory of a working container, which is writable and is removed with the others. */
static const char *mount_image(struct image_work *w, const char *image)
{
    const char *id = run_buildah(
        w, (const char *[]){"buildah", "pull", "--quiet", "--policy=missing", "--", image, NULL});
    const char *container = id ? run_buildah(w, (const char *[]){"buildah", "from", "--quiet",
                                                                 "--pull-never", id, NULL})
                               : NULL;

    return container ? run_buildah(w, (const char *[]){"buildah", "mount", container, NULL}) : NULL;
}

bool builder_image_open(struct image_builder *ret, struct image_work *w,
                        const struct build_sandbox *s, const char *image)
{
    const struct build_cache cache = {s->base, s->directory, &w->mem};
    const char *conf = arena_printf(&w->mem, "%s/image-storage.conf", s->directory);
    int error = build_cache_write_storage_conf(&cache, conf, BUILD_CACHE_IMAGE_STORE);

    if (error)
        return image_work_fail(w, "cannot write %s: %s", conf, strerror(error));
    kith_progress("this host's buildah is too old for the project: using the image %s", image);
    w->launcher = NULL;
    const char *directory = mount_image(w, image);

    if (!directory)
        return false;
    struct image_launcher *launcher = arena_alloc(&w->mem, sizeof(*launcher));

    *launcher = (struct image_launcher){
        .program = image_builder_name(BUILDER_BUILDAH),
        .variable = arena_printf(&w->mem, "CONTAINERS_STORAGE_CONF=%s", conf),
        .before_exec = enter_root,
        .arg = plan_root(directory, s, &w->mem)};
    w->launcher = launcher;
    bool ok = image_builder_probe(ret, w, BUILDER_BUILDAH);

    w->launcher = NULL;
    return ok;
}
