#include "workload/image/image_sweep.h"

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

struct sweep {
    const char *store;
    time_t unused_since;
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

/* Lists the directories of the images that services use, one per line. Returns false if the catalog is unreadable. */
static bool list_referenced(struct sweep *s, struct buf *ret)
{
    struct image_catalog catalog;
    bool has_catalog = image_catalog_file_read(&catalog, s->store, &s->mem);
    for (uint32_t i = 0; i < catalog.images_n; i++)
        buf_printf(ret, BYTES_FMT "\n",
                   BYTES_ARG(images_directory(s->store, catalog.images[i].reference, &s->mem)));
    return has_catalog;
}

/* kith-run locks the configuration of the image that it runs, and each start sets that file's time. */
static unsigned discard_images(struct sweep *s)
{
    unsigned images = 0;
    DIR *d = opendir(s->store);
    if (d == NULL)
        return 0;
    struct buf referenced = {0};
    bool has_catalog = list_referenced(s, &referenced);
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        const char *dir = path_of(s, e->d_name);
        if (has_prefix(e->d_name, "sha256-")) {
            const char *config = arena_printf(&s->mem, "%s/config", dir);
            if (has_catalog &&
                strstr(buf_cstr(&referenced), arena_printf(&s->mem, "%s\n", e->d_name)) == NULL)
                images += discard_unused(s, dir, config, config);
        } else if (has_prefix(e->d_name, "new-")) {
            const char *key = e->d_name + strlen("new-");
            discard_unused(s, dir, arena_printf(&s->mem, "%s/ref-%s.lock", s->store, key), dir);
        }
    }
    closedir(d);
    buf_deinit(&referenced);
    return images;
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

unsigned image_sweep(const char *store, time_t kept_s)
{
    /* File times may be slightly ahead of time(). */
    struct sweep s = {.store = store, .unused_since = time(NULL) + 1 - kept_s};
    unsigned images = discard_images(&s);
    empty_trash(&s);
    discard_layers(&s);
    empty_trash(&s);
    image_blobs_sweep(store, kept_s);
    arena_deinit(&s.mem);
    return images;
}
