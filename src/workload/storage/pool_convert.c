#include "workload/storage/pool_convert.h"

#include "lib/os/file.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/local_copy.h"
#include "workload/storage/pool_wal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGED ".staged" /* the new copy before the exchange, and the old one after it */

static bool is_leaving_pool(const struct pool_set *s)
{
    return ulid_is_zero(&s->order->set);
}

static char *path_in_live(struct pool_set *s, const char *prefix, const char *suffix)
{
    return arena_printf(&s->job->mem, "%s/%s%s%s", pool_set_live_path(s, &s->order->generation),
                        prefix, ulid_text(&s->order->volume).s, suffix);
}

/* The private directory around the copy. A data directory belongs to its service's user, who must not reach it while
 * root is writing to it. */
static char *private_dir(struct pool_set *s)
{
    return is_leaving_pool(s) ? pool_set_volume_path(s, &s->order->volume, POOL_INCOMING)
                              : path_in_live(s, ".", POOL_INCOMING);
}

static char *copy_path(struct pool_set *s)
{
    return arena_printf(&s->job->mem, "%s/d", private_dir(s));
}

static bool is_converted(struct pool_set *s)
{
    const char *path = pool_set_volume_path(s, &s->order->volume, /* suffix= */ NULL);
    const char *target = pool_layout_target(path, &s->job->mem);

    if (is_leaving_pool(s))
        return !target && access(path, F_OK) == 0 &&
               !lineage_is_unlinked(path, &s->order->volume, &s->job->why);
    return pool_set_is_linked(s, &s->order->volume, path);
}

/* ---- copying ---- */

/* The first generation of a set has the set's id. Any other one starts from a snapshot. */
static bool ensure_generation(struct pool_set *s)
{
    const char *live = pool_set_live_path(s, &s->order->generation);

    if (is_leaving_pool(s) || access(live, F_OK) == 0)
        return true;
    if (!ulid_equal(&s->order->set, &s->order->generation))
        return backup_job_fail(s->job, "%s is missing", live);
    /* The task of another volume of the set may have created it meanwhile. */
    return backup_job_mkdir(s->job, s->directory) &&
           (pool_subvolume_create(&s->pool, live) || access(live, F_OK) == 0);
}

static bool reserve_space(void *arg, uint64_t bytes)
{
    struct pool_set *s = arg;

    return is_leaving_pool(s)
               ? backup_job_check_space(s->job, s->pool.parent_dir, bytes, "the volume")
               : pool_set_reserve(s, bytes);
}

/* A copy that has failed is removed: the services need the space more. */
static bool copy_volume(struct pool_set *s, struct local_copy_pass *pass)
{
    struct backup_job *job = s->job;
    const char *source = arena_printf(
        &job->mem, "%s/.", pool_set_volume_path(s, &s->order->volume, /* suffix= */ NULL));

    buf_reset(&job->why);
    if (!lineage_verify(pool_set_volume_path(s, &s->order->volume, /* suffix= */ NULL),
                        &s->order->volume, &job->why))
        return false;
    pass->job = job;
    pass->since_s = s->order->since_ms / 1000;
    pass->directories_file = arena_printf(&job->mem, "%s/directories", private_dir(s));
    pass->reserve = reserve_space;
    pass->arg = s;
    if (ensure_generation(s) && (is_leaving_pool(s) || pool_set_allow_traversal(s)) &&
        backup_job_mkdir(job, private_dir(s)) && local_copy_directory(pass, source, copy_path(s)))
        return true;
    const char *why = arena_str(&job->mem, buf_bytes(&job->why));

    (void)backup_job_remove(job, private_dir(s));
    return backup_job_fail(job, "%s", why);
}

bool pool_convert_prepare(struct pool_set *s)
{
    struct local_copy_pass pass = {.live = true};
    int64_t began_s = local_copy_stamp();

    if (is_converted(s))
        return true;
    /* Sync now, while the services are still up. */
    if (!copy_volume(s, &pass) || !backup_job_sync(s->job, copy_path(s)))
        return false;
    s->result.since_ms = pass.partial ? s->order->since_ms : began_s * 1000;
    return true;
}

/* ---- switching ---- */

/* Only renames the old data, because deleting many files would prolong the downtime. */
static void retire_old_copy(struct pool_set *s, const char *staged)
{
    struct arena *mem = &s->job->mem;
    const char *target = pool_layout_target(staged, mem);
    const char *old = target ? arena_printf(mem, "%s/%s", s->pool.root, target) : staged;
    const char *retired = arena_printf(mem, "%.*s/.%s" POOL_RETIRED, (int)(strrchr(old, '/') - old),
                                       old, ulid_text(&s->order->volume).s);

    if (access(old, F_OK) == 0 && backup_job_remove(s->job, retired))
        (void)rename(old, retired);
    pool_layout_unlink(staged);
}

/* First discards anything staged by an interrupted attempt, which is outdated. */
static bool stage_copy(struct pool_set *s, const char *staged)
{
    struct backup_job *job = s->job;
    const char *ready = is_leaving_pool(s) ? staged : path_in_live(s, "", "");
    const char *link =
        arena_printf(&job->mem, POOL_LINK_PREFIX "%s", pool_set_target(s, &s->order->volume));

    pool_layout_unlink(staged);
    if (!backup_job_remove(job, staged) || !backup_job_remove(job, ready) ||
        !backup_job_rename(job, copy_path(s), ready) || !backup_job_remove(job, private_dir(s)) ||
        !backup_job_sync(job, ready))
        return false;
    return is_leaving_pool(s) || symlink(link, staged) == 0 ||
           backup_job_fail(job, "cannot create %s: %s", staged, strerror(errno));
}

bool pool_convert_switch(struct pool_set *s)
{
    const char *path = pool_set_volume_path(s, &s->order->volume, /* suffix= */ NULL);
    const char *staged = pool_set_volume_path(s, &s->order->volume, STAGED);

    if (!is_converted(s)) {
        bool is_named =
            strcmp(path, storage_volume_path(&s->job->mem, s->job->data, &s->order->volume,
                                             (struct bytes){0})) == 0;

        if ((is_named && !pool_wal_move_back(s->job, path)) ||
            !copy_volume(s, &(struct local_copy_pass){.strict = true}) || !stage_copy(s, staged))
            return false;
        lineage_unbind(path, &s->order->volume);
        if (renameat2(AT_FDCWD, staged, AT_FDCWD, path, RENAME_EXCHANGE) != 0)
            return backup_job_fail(s->job, "cannot replace %s: %s", path, strerror(errno));
    }
    if (file_sync_directory_of(path) != 0) /* a power loss could undo the exchange */
        return true;
    retire_old_copy(s, staged);
    (void)lineage_adopt(path, &s->order->volume, &s->job->why);
    return true;
}
