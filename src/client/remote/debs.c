#include "client/remote/debs.h"

#include "lib/os/spawn.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FORMAT    "--showformat=${Package} ${Architecture} ${Version} ${Kith-Build}"
#define INSTALLED "/usr/bin/kith"

/* $1 is the file to write. Manual pages and documents may be absent, where dpkg excludes them. With
 * --preserve, `cp --parents` of coreutils 9.1 works only in the directory /. */
static const char repack[] =
    "set -e; umask 022; tree=$1.tree; trap 'rm -rf \"$tree\"' EXIT; mkdir -p \"$tree/DEBIAN\"\n"
    "dpkg-query --status kith | grep -v -e ^Status: -e ^Config-Version: >\"$tree/DEBIAN/control\"\n"
    "for script in postinst prerm postrm; do\n"
    "    cp \"$(dpkg-query --control-path kith $script)\" \"$tree/DEBIAN/$script\"\n"
    "done\n"
    "dpkg-query --listfiles kith | while read -r path; do\n"
    "    case $path in /usr/share/*) [ -e \"$path\" ] || continue ;; /*) ;; *) continue ;; esac\n"
    "    [ -d \"$path\" ] || { mkdir -p \"$tree${path%/*}\"; cp --preserve=mode -d \"$path\" \"$tree$path\"; }\n"
    "done\n"
    "dpkg-deb -Zzstd --root-owner-group --build \"$tree\" \"$1\"\n";

/* Appends standard output and standard error. */
static bool run_and_capture(const char *const *argv, struct buf *output)
{
    struct spawn_plan plan = {
        .argv = argv, .fds = {SPAWN_INHERIT, SPAWN_PIPE, SPAWN_PIPE}, .fds_n = 3};
    struct spawn_result r = spawn_capture(output, &plan, SIZE_MAX, /* timeout_us= */ 0);

    if (r.error)
        buf_printf(output, "cannot run %s: %s", argv[0], strerror(r.error));
    return r.status == 0;
}

static bool add_package(struct debs *all, const char *path, struct arena *mem, struct buf *why)
{
    struct buf output = {0};
    bool ran =
        run_and_capture(path ? (const char *[]){"dpkg-deb", "--show", FORMAT, "--", path, NULL}
                             : (const char *[]){"dpkg-query", "--show", FORMAT, "kith", NULL},
                        &output);
    char *text = arena_str(mem, buf_bytes(&output)), *rest = NULL;
    const char *name = ran ? strtok_r(text, " ", &rest) : NULL;
    struct deb d = {.path = path ? arena_str(mem, bytes_str(path)) : NULL};

    buf_deinit(&output);
    if (name && strcmp(name, "kith") == 0) {
        d.architecture = strtok_r(NULL, " ", &rest);
        d.version = strtok_r(NULL, " ", &rest);
        d.build = strtok_r(NULL, " ", &rest);
    }
    if (!d.build) {
        buf_printf(why, "%s is not a kith package of this release's scripts/package%s%s\n",
                   path ? path : INSTALLED, ran ? "" : ": ", ran ? "" : text);
        return false;
    }
    struct deb *items = arena_array(mem, all->n + 1, sizeof(*items));

    for (size_t i = 0; i < all->n; i++)
        items[i] = all->items[i];
    items[all->n++] = d;
    all->items = items;
    return true;
}

/* Returns the number of packages added. Packages of older releases may be there too, and are only reported in
 * *skipped. */
static size_t add_directory(struct debs *all, const char *path, struct arena *mem,
                            struct buf *skipped)
{
    struct buf pattern = {0};
    glob_t found = {0};
    size_t before = all->n;

    for (; *path; path++)
        buf_printf(&pattern, "%s%c", strchr("\\*?[", *path) ? "\\" : "", *path);
    buf_str(&pattern, "/kith_*.deb");
    if (glob(buf_cstr(&pattern), 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++)
            add_package(all, found.gl_pathv[i], mem, skipped);
    }
    globfree(&found);
    buf_deinit(&pattern);
    return all->n - before;
}

static void add_defaults(struct debs *all, struct arena *mem, struct buf *skipped)
{
    char self[PATH_MAX];

    if (!realpath("/proc/self/exe", self))
        return;
    if (strcmp(self, INSTALLED) == 0)
        add_package(all, NULL, mem, skipped);
    else
        add_directory(all,
                      arena_printf(mem, "%.*s/packages", (int)(strrchr(self, '/') - self), self),
                      mem, skipped);
}

bool debs_find(struct debs *ret, const char *const *paths, uint32_t paths_n, struct arena *mem,
               struct buf *why)
{
    struct buf skipped = {0};
    bool ok = true;

    *ret = (struct debs){0};
    if (!paths_n)
        add_defaults(ret, mem, &skipped);
    for (uint32_t i = 0; ok && i < paths_n; i++) {
        struct stat st;

        ok = stat(paths[i], &st) == 0;
        if (!ok)
            buf_printf(why, "--package %s: %s\n", paths[i], strerror(errno));
        else if (!S_ISDIR(st.st_mode))
            ok = add_package(ret, paths[i], mem, why);
        else if (!(ok = add_directory(ret, paths[i], mem, &skipped) > 0))
            buf_printf(why, "%s--package %s: it has no usable kith_*.deb; run scripts/package\n",
                       buf_cstr(&skipped), paths[i]);
    }
    buf_deinit(&skipped);
    return ok;
}

struct deb *debs_pick_newest(const struct debs *all, const char *architecture)
{
    struct deb *best = NULL;

    for (size_t i = 0; i < all->n; i++) {
        struct deb *d = &all->items[i];

        if (strcmp(d->architecture, architecture) == 0 &&
            (!best || strverscmp(d->version, best->version) > 0))
            best = d;
    }
    return best;
}

bool debs_ensure_file(struct deb *d, const char *scratch, struct arena *mem, struct buf *why)
{
    const char *path = arena_printf(mem, "%s/kith.deb", scratch);
    struct buf output = {0};

    if (!d->path &&
        run_and_capture((const char *[]){"sh", "-c", repack, "sh", path, NULL}, &output))
        d->path = path;
    if (!d->path)
        buf_printf(why, "%scannot pack the installed Kith: name a package with --package\n",
                   buf_cstr(&output));
    buf_deinit(&output);
    return d->path != NULL;
}
