/* Cloning runs in the kith-backup helper, so its context is a backup_job although nothing is backed up. An order is a
 * request from kithd. A lineage is the id that data keeps when it moves between hosts. */
#include "workload/storage/pool_clone.h"

#include "lib/os/disk_usage.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/pool_readers.h"
#include "workload/storage/pool_set.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool run_copy_tool(struct backup_job *job, struct subprocess *p)
{
    return subprocess_run(p, &job->mem) == 0 ||
           backup_job_fail(job, "cannot copy the snapshot: %s", subprocess_reason(p, &job->mem));
}

static bool has_space_for(struct pool_set *s, const char *source)
{
    struct subprocess du = {.argv = (const char *[]){"du", "-s", "-B1", "--", source, NULL}};
    uint64_t margin = s->job->order.snapshots.dispensable
                          ? DISK_TIGHT_RESERVES * disk_measure(s->pool.parent_dir).reserve
                          : 0;

    return run_copy_tool(s->job, &du) &&
           backup_job_check_space(s->job, s->pool.parent_dir,
                                  strtoull(arena_str(&s->job->mem, du.output), NULL, 10) + margin,
                                  "the clone");
}

/* A copy that has failed is removed: the services need the space more. */
static bool copy_tree(struct backup_job *job, const char *source, const char *target)
{
    struct subprocess cp = {.argv = (const char *[]){"cp", "--archive", "--reflink=auto", "-T",
                                                     "--", source, target, NULL}};

    if (!backup_job_remove(job, target))
        return false;
    if (run_copy_tool(job, &cp))
        return backup_job_sync(job, target);
    (void)backup_job_remove(job, target);
    return false;
}

/* Copies `source` into the subvolume of the set (a group of volumes that are snapshotted together), and makes the
 * temporary name `draft` a link to the copy. */
static bool copy_into_set(struct pool_set *s, const char *source, const char *draft)
{
    struct backup_job *job = s->job;
    const char *live = pool_set_live_path(s, &s->order->generation);
    const char *target = pool_set_target(s, &s->order->volume);

    pool_layout_unlink(draft);
    return (s->pool.no_btrfs_reason ? has_space_for(s, source) : pool_set_reserve(s, 0)) &&
           backup_job_mkdir(job, s->directory) &&
           (access(live, F_OK) == 0 || pool_subvolume_create(&s->pool, live)) &&
           copy_tree(job, source, arena_printf(&job->mem, "%s/%s", s->pool.root, target)) &&
           (symlink(arena_printf(&job->mem, POOL_LINK_PREFIX "%s", target), draft) == 0 ||
            backup_job_fail(job, "cannot create %s: %s", draft, strerror(errno)));
}

bool pool_clone_run(struct backup_job *job)
{
    const struct snapshot_order *order = &job->order.snapshots;
    struct pool_order to = {
        .set = order->set, .generation = order->generation, .volume = order->clone};
    struct pool_set s = {.job = job, .order = &to};
    struct lineage_found found;

    if (!pool_open(&s.pool, job, /* create= */ false))
        return false;
    const char *path = pool_set_volume_path(&s, &to.volume, /* suffix= */ NULL);
    const char *draft = pool_set_volume_path(&s, &to.volume, POOL_INCOMING);
    const char *snapshot = arena_printf(
        &job->mem, order->origin.replica ? "%s/%s/snap/%s/d" : "%s/%s/saved/%s", s.pool.root,
        ulid_text(&order->origin.set).s, ulid_text(&order->origin.snapshot).s);
    const char *source =
        arena_printf(&job->mem, "%s/%s", snapshot, ulid_text(&order->origin.volume).s);

    if (order->origin.anonymous.len)
        source =
            arena_printf(&job->mem, "%s/@" BYTES_FMT, source, BYTES_ARG(order->origin.anonymous));
    s.directory = arena_printf(&job->mem, "%s/%s", s.pool.root, ulid_text(&to.set).s);
    if (access(path, F_OK) == 0)
        return true;
    lineage_make_parents(path);
    if (!pool_subvolume_pin(snapshot))
        return backup_job_fail(job, "%s is missing", snapshot);
    if (!pool_readers_await_turn(&s.pool, snapshot, POOL_READER_FILES))
        return false;
    if (ulid_is_zero(&to.set) ? !has_space_for(&s, source) || !copy_tree(job, source, draft)
                              : !copy_into_set(&s, source, draft))
        return false;
    buf_reset(&job->why);
    /* Renames `draft` into place, and records the volume's id as the identity of its data. */
    return lineage_install(draft, path, &to.volume, &found, &job->why) == 0;
}
