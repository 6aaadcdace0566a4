#include "workload/image/image_sweep.h"

#include "lib/os/disk_usage.h"
#include "workload/image/image_blobs.h"
#include "workload/image/image_layers.h"
#include "workload/image/image_peers.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define TRASH "old-"
/* An image that the catalog does not list may belong to a push or a deploy in progress. */
#define UNLISTED_KEPT_S 3600
#define UPLOADS_KEPT_S  INT32_MAX /* no shorter than usual */

struct sweep {
    const char *store;
    time_t unused_since;
    /* The directories of the images in the catalog, one per line. */
    struct buf protected_dirs, reclaimable_dirs;
    struct arena mem;
};

static bool has_prefix(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

static const char *path_of(struct sweep *s, const char *name)
{
    return arena_printf(&s->mem, "%s/%s", s->store, name);
}

/* Rename before deleting, so that a kill never leaves half a directory under a valid name. The inode number avoids
 * collisions with the trash of an interrupted or concurrent sweep. */
static bool move_to_trash(struct sweep *s, const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 && rename(path, arena_printf(&s->mem, "%s/" TRASH "%ju", s->store,
                                                              (uintmax_t)st.st_ino)) == 0;
}

static void empty_trash(struct sweep *s)
{
    DIR *d = opendir(s->store);
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        if (!has_prefix(e->d_name, TRASH))
            continue;
        /* Persist the rename before deleting. Ignore errors, because a full disk must still be cleaned up. */
        (void)fsync(dirfd(d));
        fetch_remove_tree(path_of(s, e->d_name));
    }
    closedir(d);
}

/* ---- images ---- */

/* Discards `dir` if `lock_path` is unlocked and the mtime of `stamp_path` is old enough. */
static bool discard_unused(struct sweep *s, const char *dir, const char *lock_path,
                           const char *stamp_path)
{
    struct stat st, locked, at_path;
    if (stat(stamp_path, &st) != 0 || st.st_mtime > s->unused_since)
        return false;
    int fd = open(lock_path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool discarded = flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &locked) == 0 &&
                     stat(lock_path, &at_path) == 0 && locked.st_ino == at_path.st_ino &&
                     move_to_trash(s, dir);
    close(fd);
    return discarded;
}

/* Returns false if the catalog is unreadable. */
static bool read_catalog(struct sweep *s)
{
    struct image_catalog catalog;
    bool has_catalog = image_catalog_file_read(&catalog, s->store, &s->mem);
    for (uint32_t i = 0; i < catalog.images_n; i++)
        buf_printf(catalog.images[i].reclaimable ? &s->reclaimable_dirs : &s->protected_dirs,
                   BYTES_FMT "\n",
                   BYTES_ARG(images_directory(s->store, catalog.images[i].reference, &s->mem)));
    return has_catalog;
}

static bool is_listed(struct sweep *s, struct buf *dirs, const char *name)
{
    return strstr(buf_cstr(dirs), arena_printf(&s->mem, "%s\n", name)) != NULL;
}

/* kith-run locks the configuration of the image that it runs, and each start sets that file's time. */
static unsigned discard_images(struct sweep *s, bool keep_reclaimable)
{
    unsigned images = 0;
    DIR *d = opendir(s->store);
    if (d == NULL)
        return 0;
    bool has_catalog = read_catalog(s);
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        const char *dir = path_of(s, e->d_name);
        if (has_prefix(e->d_name, "sha256-")) {
            const char *config = arena_printf(&s->mem, "%s/config", dir);
            if (has_catalog && !is_listed(s, &s->protected_dirs, e->d_name) &&
                !(keep_reclaimable && is_listed(s, &s->reclaimable_dirs, e->d_name)))
                images += discard_unused(s, dir, config, config);
        } else if (has_prefix(e->d_name, "new-")) {
            const char *key = e->d_name + strlen("new-");
            discard_unused(s, dir, arena_printf(&s->mem, "%s/ref-%s.lock", s->store, key), dir);
        }
    }
    closedir(d);
    return images;
}

static bool is_dangling(struct sweep *s, const char *record)
{
    const char *line = strrchr(arena_str(&s->mem, rundir_read(s->store, record, &s->mem)), '\n');
    return line != NULL && access(path_of(s, line + 1), F_OK) != 0 && errno == ENOENT;
}

/* Removes the records of references whose images are gone, because every inventory reads all records. */
static void discard_references(struct sweep *s)
{
    DIR *d = opendir(s->store);
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        if (!has_prefix(e->d_name, "ref-") || strchr(e->d_name, '.') || !is_dangling(s, e->d_name))
            continue;
        int lock =
            openat(dirfd(d), arena_printf(&s->mem, "%s.lock", e->d_name), O_RDONLY | O_CLOEXEC);
        if (lock < 0)
            continue;
        if (flock(lock, LOCK_EX | LOCK_NB) == 0 && is_dangling(s, e->d_name))
            unlinkat(dirfd(d), e->d_name, 0);
        close(lock);
    }
    closedir(d);
}

/* ---- layers ---- */

/* Appends the chain IDs that an image links to. False: they could not be read. */
static bool read_links(struct sweep *s, const char *image, struct buf *ids)
{
    size_t prefix = strlen(IMAGES_LINK_PREFIX);
    for (unsigned i = 0;; i++) {
        char target[PATH_MAX];
        ssize_t len =
            readlink(arena_printf(&s->mem, "%s/%s/" IMAGES_LINKS "/%u", s->store, image, i), target,
                     sizeof target);
        if (len < 0)
            return errno == ENOENT;
        if ((size_t)len < prefix + IMAGES_SUM_DIGITS)
            return false;
        buf_append(ids, target + prefix, IMAGES_SUM_DIGITS);
    }
}

static bool read_all_links(struct sweep *s, struct buf *ids)
{
    DIR *d = opendir(s->store);
    if (d == NULL)
        return false;
    bool ok = true;
    while (ok) {
        errno = 0;
        const struct dirent *e = readdir(d);
        if (e == NULL) {
            ok = errno == 0;
            break;
        }
        if (has_prefix(e->d_name, "sha256-") || has_prefix(e->d_name, "new-"))
            ok = read_links(s, e->d_name, ids);
    }
    closedir(d);
    return ok;
}

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, IMAGES_SUM_DIGITS);
}

static void discard_layers(struct sweep *s)
{
    struct buf ids = {0};
    int lock = image_layers_lock(s->store);
    if (lock < 0)
        return;
    DIR *d = read_all_links(s, &ids) ? opendir(path_of(s, IMAGES_LAYERS)) : NULL;
    size_t n = ids.len / IMAGES_SUM_DIGITS;
    if (n > 0)
        qsort(ids.data, n, IMAGES_SUM_DIGITS, compare_ids);
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;)
        if (strlen(e->d_name) == IMAGES_SUM_DIGITS &&
            (n == 0 || bsearch(e->d_name, ids.data, n, IMAGES_SUM_DIGITS, compare_ids) == NULL))
            move_to_trash(s, arena_printf(&s->mem, "%s/" IMAGES_LAYERS "/%s", s->store, e->d_name));
    if (d != NULL)
        closedir(d);
    close(lock);
    buf_deinit(&ids);
}

/* ---- sweeps ---- */

/* Deletes the discarded images, and everything that only they referred to. */
static void free_discarded(struct sweep *s, time_t uploads_kept_s)
{
    empty_trash(s);
    discard_layers(s);
    empty_trash(s);
    image_blobs_sweep(s->store, uploads_kept_s);
}

static void finish_sweep(struct sweep *s)
{
    discard_references(s);
    buf_deinit(&s->protected_dirs);
    buf_deinit(&s->reclaimable_dirs);
    arena_deinit(&s->mem);
}

unsigned image_sweep(const char *store, time_t kept_s)
{
    /* File times may be slightly ahead of time(). */
    struct sweep s = {.store = store, .unused_since = time(NULL) + 1 - kept_s};
    unsigned images = discard_images(&s, /* keep_reclaimable= */ kept_s > 0);
    free_discarded(&s, kept_s);
    finish_sweep(&s);
    return images;
}

struct candidate {
    const char *dir, *config;
    time_t used;
};

static int compare_candidates(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    return (x->used > y->used) - (x->used < y->used);
}

/* An image that was pushed or started since the catalog was written may be protected again. */
static void list_candidates(struct sweep *s, struct buf *ret)
{
    struct stat catalog, st;
    DIR *d = stat(path_of(s, IMAGES_CATALOG), &catalog) == 0 && read_catalog(s) ? opendir(s->store)
                                                                                : NULL;
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        if (!has_prefix(e->d_name, "sha256-") || images_is_artifact_directory(e->d_name) ||
            is_listed(s, &s->protected_dirs, e->d_name))
            continue;
        const char *dir = path_of(s, e->d_name), *config = arena_printf(&s->mem, "%s/config", dir);
        time_t limit = is_listed(s, &s->reclaimable_dirs, e->d_name) ? catalog.st_mtime
                                                                     : time(NULL) - UNLISTED_KEPT_S;
        if (stat(config, &st) == 0 && st.st_mtime < limit)
            buf_append(ret, &(struct candidate){dir, config, st.st_mtime},
                       sizeof(struct candidate));
    }
    closedir(d);
}

void image_sweep_reclaim(const char *store)
{
    struct sweep s = {.store = store};
    struct buf list = {0};
    list_candidates(&s, &list);
    struct candidate *all = (struct candidate *)list.data;
    size_t n = list.len / sizeof *all;
    if (n > 0)
        qsort(all, n, sizeof *all, compare_candidates);
    for (size_t i = 0; i < n && disk_is_under_pressure(disk_measure(store)); i++) {
        s.unused_since = all[i].used;
        if (discard_unused(&s, all[i].dir, all[i].config, all[i].config))
            free_discarded(&s, UPLOADS_KEPT_S);
    }
    buf_deinit(&list);
    finish_sweep(&s);
}
