#include "client/deploy/build_cache.h"

#include "formats/view/diagnostics.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MOUNTS        "mounts"
#define CONTAINER_LEN 64 /* of an ID */
#define DISK_IS_FULL  "the disk is nearly full"

/* buildah's directories for cache mounts, before and since version 1.29. */
static const char *const mount_names[] = {"buildah-cache", "buildah-cache-0"};

struct stack_mounts {
    const char *stack;
    struct timespec used;
    uint64_t bytes;
};

void build_cache_remove_tree(const char *path)
{
    (void)spawn_run(&(struct spawn_plan){
        .argv = (const char *[]){"rm", "-rf", "--one-file-system", "--", path, NULL}});
}

int build_cache_write_storage_conf(const struct build_cache *c, const char *path, const char *store)
{
    const char *conf = arena_printf(
        c->mem,
        "[storage]\ndriver = 'overlay'\ngraphroot = '''%s/%s'''\nrunroot = '''%s/run/%s'''\n"
        "[storage.options.overlay]\nskip_mount_home = 'true'\n",
        c->base, store, c->scratch, store);

    return -file_write(path, bytes_str(conf), 0600);
}

int build_cache_attach_mounts(const struct build_cache *c, const char *stack)
{
    const char *directory = arena_printf(c->mem, "%s/" MOUNTS "/%s", c->base, stack);

    for (size_t i = 0; i < sizeof(mount_names) / sizeof(*mount_names); i++) {
        const char *kept = arena_printf(c->mem, "%s/%s", directory, mount_names[i]);
        int error = -file_make_directory(kept, 0700);

        if (error || symlink(kept, arena_printf(c->mem, "%s/%s", c->scratch, mount_names[i])) != 0)
            return error ? error : errno;
    }
    return utimensat(AT_FDCWD, directory, NULL, 0) == 0 ? 0 : errno;
}

/* ---- trimming ---- */

/* The rename keeps an interrupted removal from leaving half a cache. */
static bool discard_directory(const struct build_cache *c, const char *path)
{
    const char *doomed = arena_printf(c->mem, "%s/discarded", c->scratch);

    build_cache_remove_tree(doomed);
    if (rename(arena_printf(c->mem, "%s/%s", c->base, path), doomed) != 0)
        return false;
    build_cache_remove_tree(doomed);
    return true;
}

static bool is_disk_full(const struct build_cache *c)
{
    return !disk_has_space(disk_measure(c->base), DISK_RESERVE_MAX);
}

static int compare_newest_first(const void *a, const void *b)
{
    const struct timespec *x = &((const struct stack_mounts *)a)->used;
    const struct timespec *y = &((const struct stack_mounts *)b)->used;

    return x->tv_sec != y->tv_sec ? (x->tv_sec < y->tv_sec) - (x->tv_sec > y->tv_sec)
                                  : (x->tv_nsec < y->tv_nsec) - (x->tv_nsec > y->tv_nsec);
}

/* Appends a struct stack_mounts, unless the stack has none. */
static void measure_mounts(struct buf *list, const struct build_cache *c, const char *stack)
{
    const char *directory = arena_printf(c->mem, "%s/" MOUNTS "/%s", c->base, stack);
    struct stat st;

    if (stat(directory, &st) != 0)
        return;
    for (size_t i = 0; i < sizeof(mount_names) / sizeof(*mount_names); i++)
        (void)rmdir(arena_printf(c->mem, "%s/%s", directory, mount_names[i]));
    if (rmdir(directory) == 0)
        return;
    struct stack_mounts found = {arena_str(c->mem, bytes_str(stack)), st.st_mtim,
                                 disk_measure_tree(directory).allocated};

    buf_append(list, &found, sizeof(found));
}

/* Returns the size of those that stay. */
static uint64_t trim_mounts(const struct build_cache *c, uint64_t max_bytes, const char *reason)
{
    const char *parent = arena_printf(c->mem, "%s/" MOUNTS, c->base);
    DIR *stacks = opendir(parent);
    struct buf list = {0};
    uint64_t kept = 0;

    for (const struct dirent *e; stacks && (e = readdir(stacks)) != NULL;) {
        if (*e->d_name != '.')
            measure_mounts(&list, c, e->d_name);
    }
    struct stack_mounts *all = (void *)list.data;
    size_t count = list.len / sizeof(*all);

    if (count)
        qsort(all, count, sizeof(*all), compare_newest_first);
    for (size_t i = 0; i < count; i++) {
        if (kept + all[i].bytes <= max_bytes)
            kept += all[i].bytes;
        else if (discard_directory(c, arena_printf(c->mem, MOUNTS "/%s", all[i].stack)))
            kith_progress("note: emptied the cache mounts of the stack %s on this host, because %s",
                          all[i].stack, reason);
    }
    if (stacks)
        closedir(stacks);
    buf_deinit(&list);
    (void)rmdir(parent);
    return kept;
}

static bool has_containers(const struct build_cache *c, const char *store)
{
    DIR *all = opendir(arena_printf(c->mem, "%s/%s/overlay-containers", c->base, store));
    bool found = false;

    for (const struct dirent *e; all && !found && (e = readdir(all)) != NULL;)
        found = strlen(e->d_name) == CONTAINER_LEN;
    if (all)
        closedir(all);
    return found;
}

/* A killed build leaves its working containers, with the files that it has copied. */
static bool remove_containers(const struct build_cache *c)
{
    struct spawn_plan plan = {.argv = (const char *[]){"buildah", "rm", "--all", NULL},
                              .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL},
                              .fds_n = 3};

    /* The host's buildah does not see all containers of a newer one. */
    if (has_containers(c, BUILD_CACHE_IMAGE_STORE))
        (void)discard_directory(c, BUILD_CACHE_IMAGE_STORE);
    return spawn_run(&plan).status == 0;
}

void build_cache_trim(const struct build_cache *c, uint64_t max_bytes)
{
    const char *store = arena_printf(c->mem, "%s/" BUILD_CACHE_STORE, c->base);
    uint64_t mounted = trim_mounts(c, max_bytes / 2, "they may fill only half of --build-cache");
    const char *reason = !remove_containers(c) ? "buildah cannot clean it"
                         : disk_measure_tree(store).allocated > max_bytes - mounted
                             ? "it exceeds --build-cache"
                         : is_disk_full(c) ? DISK_IS_FULL
                                           : NULL;

    /* buildah does not record when a layer was last used. */
    if (reason && discard_directory(c, BUILD_CACHE_STORE))
        kith_progress("note: emptied the build cache of this host, because %s", reason);
    if (is_disk_full(c))
        (void)trim_mounts(c, 0, DISK_IS_FULL);
}
