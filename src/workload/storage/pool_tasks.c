#include "workload/storage/pool_tasks.h"

#include "core/wire/fault_text.h"
#include "lib/base/volume_names.h"
#include "lib/os/file.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/pool_changes.h"
#include "workload/storage/pool_convert.h"
#include "workload/storage/pool_older.h"
#include "workload/storage/pool_probe.h"
#include "workload/storage/pool_set.h"
#include "workload/storage/pool_transfer.h"
#include "workload/storage/pool_verify.h"
#include "workload/storage/pool_wal.h"
#include "workload/storage/sync_received.h"
#include "workload/storage/sync_server.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* ---- turning a data directory into a volume ---- */

/* Records the volume's id as the data directory's lineage, the id of its data
 * (core/control/storage/directory_volumes.h), creating the directory if needed. Existing data is adopted, or
 * retained under another name if the order has `empty` set. */

static bool pool_claim_directory(struct pool_set *s)
{
    struct backup_job *job = s->job;
    const struct ulid *id = &s->order->volume;
    const char *path = pool_set_volume_path(s, id, /* suffix= */ NULL);
    struct lineage_found found;

    if (!data_disk_check(arena_printf(&job->mem, "%s/data", job->data), &job->why))
        return false;
    pool_layout_unlink(path); /* a link to a previous volume, whose data stays in the pool */
    buf_reset(&job->why);
    if (s->order->empty
            ? lineage_prepare(path, &(struct lineage_want){.instance = *id, .data = *id}, &found,
                              &job->why) != 0
            : lineage_adopt(path, id, &job->why) != 0)
        return false;
    return backup_job_mkdir(job, path) &&
           (file_sync_directory_of(path) == 0 || backup_job_fail(job, "cannot sync %s", path));
}

/* ---- tasks ---- */

static bool check_names(struct pool_set *s)
{
    const struct pool_order *order = s->order;

    for (uint32_t k = 0; k < order->directories_n; k++) {
        if (!storage_volume_path(&s->job->mem, s->job->data, &order->volume,
                                 order->directories[k].name))
            return backup_job_fail(s->job, "invalid name " BYTES_FMT,
                                   BYTES_ARG(order->directories[k].name));
    }
    return true;
}

static bool grow_pool(struct pool_set *s)
{
    pool_grow_ahead(&s->pool, s->order->bytes);
    return pool_set_reserve(s, 0);
}

static bool shrink_pool(struct pool_set *s)
{
    return pool_shrink(&s->pool);
}

/* ---- on the home ---- */

/* A directory that has replaced the link may have the newest writes, so an operator decides. Any other one is an old
 * copy from before the volume entered the pool, or came to this host. */
static bool link_volume(struct pool_set *s, const struct ulid *volume, bool is_new_generation)
{
    struct backup_job *job = s->job;
    const char *path = pool_set_volume_path(s, volume, /* suffix= */ NULL);
    const char *target = pool_set_target(s, volume);

    if (access(arena_printf(&job->mem, "%s/%s", s->pool.root, target), F_OK) != 0)
        return backup_job_fail(job, "%s/%s is missing", s->pool.root, target);
    if (pool_set_is_linked(s, volume, path)) {
        if (lineage_check(path, volume) ==
            DATA_FAULT_NONE) /* release 0.3.0 did not record the link */
            (void)lineage_adopt(path, volume, &job->why);
        return true;
    }
    bool is_replaced = !is_new_generation && !pool_layout_target(path, &job->mem) &&
                       access(path, F_OK) == 0 && lineage_is_unlinked(path, volume, &job->why);

    return is_replaced || pool_set_link(s, volume, path);
}

/* Lists the newest complete snapshots first. */
static uint32_t list_snapshots(struct pool_set *s, const struct ulid **ret)
{
    struct backup_entries all = backup_job_list(s->job, pool_set_path(s, "snap"));
    struct ulid *ids = arena_array(&s->job->mem, all.count + 1, sizeof(*ids));
    uint32_t n = 0;

    for (size_t i = all.count; i-- > 0 && n < COPY_SNAPSHOT_ANCESTORS_MAX_ITEMS;)
        n += ulid_parse(&ids[n], bytes_str(all.items[i].name)) == 0 &&
             access(pool_set_snapshot_path(s, &ids[n]), F_OK) == 0;
    *ret = ids;
    return n;
}

/* After a failover without loss, the generation appears only with the received WAL. */
static bool create_generation(struct pool_set *s, const char *live)
{
    const char *base = pool_set_snapshot_path(s, &s->order->snapshot.id);
    const char *draft = pool_set_path(s, POOL_SEALING);

    if (ulid_is_zero(&s->order->sync.offer.session))
        return pool_subvolume_snapshot(&s->pool, base, live, /* read_only= */ false);
    return pool_subvolume_delete(&s->pool, draft) &&
           pool_subvolume_snapshot(&s->pool, base, draft, /* read_only= */ false) &&
           sync_received_merge(s, draft) && backup_job_rename(s->job, draft, live);
}

/* The generation must be on disk before the only other copy of its WAL is deleted. */
static bool discard_received(struct pool_set *s)
{
    return (ulid_is_zero(&s->order->sync.offer.session) || backup_job_sync(s->job, s->directory)) &&
           sync_received_discard(s, /* except= */ NULL);
}

static bool open_set(struct pool_set *s)
{
    const struct pool_order *order = s->order;
    const char *live = pool_set_live_path(s, &order->generation);

    if (!pool_set_lock(s, /* create= */ false) || !pool_transfer_discard(s))
        return false;
    bool is_new_generation = access(live, F_OK) != 0;

    if (is_new_generation && ulid_is_zero(&order->snapshot.id))
        return backup_job_fail(s->job, "%s is missing", live);
    if (is_new_generation && !(pool_set_reserve(s, 0) && create_generation(s, live)))
        return false;
    if (!discard_received(s) || !pool_set_allow_traversal(s))
        return false;
    for (uint32_t k = 0; k < order->directories_n; k++) {
        struct bytes name = order->directories[k].name;

        if (!volume_directory_is_current(name)) /* an empty one has replaced it */
            pool_set_unlink_dir(
                s, arena_printf(&s->job->mem, "%s/" BYTES_FMT "/" VOLUME_DIRECTORY_SLOT,
                                s->pool.parent_dir, BYTES_ARG(volume_directory_service(name))));
    }
    for (uint32_t k = 0; k < order->volumes_n; k++) {
        if (!link_volume(s, &order->volumes[k], is_new_generation))
            return false;
    }
    s->result.snapshot.ancestors_n = list_snapshots(s, &s->result.snapshot.ancestors);
    if (s->result.snapshot.ancestors_n)
        s->result.newest = s->result.snapshot.ancestors[0];
    return pool_set_prune_generations(s);
}

static void delete_retired(struct pool_set *s, const char *directory)
{
    struct backup_entries all = backup_job_list(s->job, directory);

    for (size_t i = 0; i < all.count; i++) {
        const char *name = all.items[i].name;

        if (name[0] == '.' && strcmp(strrchr(name, '.'), POOL_RETIRED) == 0)
            (void)backup_job_remove(s->job, all.items[i].path);
    }
}

/* The loss of a volume's directory must not reach its copies, and they must not pass for current while
 * the writes may go elsewhere. */
static bool check_volumes_present(struct pool_set *s)
{
    for (uint32_t k = 0; k < s->order->snapshot.volumes_n; k++) {
        const struct ulid *id = &s->order->snapshot.volumes[k];
        const char *path = pool_set_volume_path(s, id, /* suffix= */ NULL);

        if (pool_layout_target(path, &s->job->mem) && lineage_check(path, id) == DATA_FAULT_MISSING)
            return backup_job_fail(s->job, "%s is missing", path);
        if (access(path, F_OK) == 0 && !pool_set_is_linked(s, id, path))
            return backup_job_fail(
                s->job, "%s " FAULT_TEXT_UNLINKED ": see `kith volume adopt --help`", path);
    }
    return true;
}

/* Prune first, because a full pool cannot take a snapshot. */
static bool take_snapshot(struct pool_set *s)
{
    const struct pool_order *order = s->order;
    const char *live = pool_set_live_path(s, &order->generation);
    const char *snapshot = pool_set_snapshot_path(s, &order->snapshot.id);

    if (!pool_set_lock(s, /* create= */ false) || !check_volumes_present(s))
        return false;
    delete_retired(s, live);
    delete_retired(s, arena_printf(&s->job->mem, "%s/" VOLUMES_SERVICE, s->pool.parent_dir));
    for (uint32_t k = 0; k < order->directories_n; k++)
        (void)backup_job_remove(
            s->job, pool_set_volume_path(s, &order->directories[k].volume, POOL_RETIRED));
    pool_set_prune_snapshots(s);
    pool_older_expire(s);
    if (!s->pool.no_btrfs_reason && pool_subvolume_has_nested(live))
        s->result.warning = bytes_str(
            "copies and snapshots omit a btrfs subvolume inside the volume: replace it with a directory");
    s->pool.writers_stopped = order->snapshot.final || !ulid_is_zero(&order->snapshot.move);
    s->result.snapshot = order->snapshot;
    bool taken =
        pool_set_prune_generations(s) && pool_set_reserve(s, 0) &&
        backup_job_mkdir(s->job, pool_set_path(s, "snap")) &&
        backup_job_mkdir(s->job, pool_set_path(s, "snap/%s", ulid_text(&order->snapshot.id).s)) &&
        (access(snapshot, F_OK) == 0 ||
         pool_wal_snapshot(&s->pool, live, snapshot, /* read_only= */ true));

    s->result.snapshot.ancestors_n = list_snapshots(s, &s->result.snapshot.ancestors);
    pool_changes_describe_snapshot(s);
    return taken;
}

static void mirror_wal(struct pool_set *s, void *arg)
{
    bool *has_failed = arg;

    *has_failed |= !pool_wal_update(s->job, pool_set_live_path(s, &s->order->generation));
}

static void compare_set(struct pool_set *s, void *arg)
{
    (void)arg;
    s->result.unchanged = check_names(s) && check_volumes_present(s) && !pool_changes_in_set(s);
}

/* Whatever is wrong, the snapshots that follow a failure report it. */
static bool compare_sets(struct pool_set *s)
{
    bool has_failed = false;

    if (!pool_set_reserve(s, 0) || s->result.warning.len ||
        !pool_set_run_batch(s, mirror_wal, &has_failed) || has_failed)
        return false;
    return pool_changes_sync(&s->pool) && pool_set_run_batch(s, compare_set, /* arg= */ NULL);
}

/* These run beside the other tasks of the set, and some for as long as the database does. */
static bool run_sync_step(struct pool_set *s)
{
    s->directory = arena_printf(&s->job->mem, "%s/data/" POOL_DIRECTORY "/%s", s->job->data,
                                ulid_text(&s->order->set).s);
    return s->order->sync.step <= SYNC_STEP_WATCH ? sync_server_run(s) : sync_received_run(s);
}

/* ---- deleting ---- */

static bool drop_set(struct pool_set *s)
{
    if (!sync_received_discard(s, /* except= */ NULL))
        return false;
    if (access(s->directory, F_OK) == 0) {
        if (!pool_set_lock(s, /* create= */ false) || !pool_transfer_discard(s) ||
            !pool_set_prune_generations(s))
            return false;
        pool_set_remove_links(s);
        pool_set_prune_snapshots(s);
        if (!pool_older_drop(s) || !pool_set_drop_mirror(s))
            return false;
        if (rmdir(pool_set_path(s, "snap")) != 0 && errno != ENOENT)
            return backup_job_fail(s->job, "cannot delete the snapshots in %s: %s", s->directory,
                                   strerror(errno));
        (void)rmdir(pool_set_path(s, "saved")); /* a power loss can bring it back empty */
        (void)unlink(pool_set_path(s, POOL_NO_PARENT));
        (void)unlink(pool_set_path(s, POOL_SENT));
        (void)unlink(pool_set_path(s, POOL_SENT ".new"));
        (void)unlink(pool_set_path(s, POOL_CHECKSUMS));
        (void)unlink(pool_set_path(s, POOL_CHECKSUMS ".new"));
        (void)rmdir(s->directory);
    }
    (void)rmdir(arena_printf(&s->job->mem, "%s/" BACKUP_REPLACED, s->pool.root));
    return pool_remove_if_empty(&s->pool);
}

static bool remove_from_generation(struct pool_set *s, const char *live)
{
    struct backup_entries all = backup_job_list(s->job, live);
    bool ok = true;

    for (size_t i = 0; ok && i < all.count; i++) {
        if (strstr(all.items[i].name, ulid_text(&s->order->volume).s))
            ok = backup_job_remove(s->job, all.items[i].path);
    }
    return ok && pool_wal_delete(s->job, live, &s->order->volume);
}

static bool remove_volume(struct pool_set *s)
{
    struct backup_entries sets = backup_job_list(s->job, s->pool.root);
    const char *path = pool_set_volume_path(s, &s->order->volume, /* suffix= */ NULL);
    const char *target = pool_layout_target(path, &s->job->mem);
    bool ok = backup_job_remove(s->job, pool_set_volume_path(s, &s->order->volume, POOL_RETIRED));

    /* A data directory's path may link to a successor volume by now. */
    if (target && strcmp(basename(target), ulid_text(&s->order->volume).s) == 0)
        pool_layout_unlink(path);
    for (size_t i = 0; i < sets.count; i++) {
        struct backup_entries all = backup_job_list(s->job, sets.items[i].path);

        for (size_t k = 0; ok && k < all.count; k++) {
            if (bytes_starts(bytes_str(all.items[k].name), bytes_str(POOL_LIVE)))
                ok = remove_from_generation(s, all.items[k].path);
        }
    }
    return ok && pool_older_remove_volume(&s->pool, &s->order->volume);
}

/* ---- all tasks ---- */

/* What a task does if the pool does not exist. */
enum without_pool { FAILS, CREATES, SUCCEEDS, RUNS };

static const struct {
    bool (*run)(struct pool_set *s);
    enum without_pool without_pool;
} tasks[] = {
    [POOL_TASK_GROW] = {grow_pool, SUCCEEDS},
    [POOL_TASK_OPEN] = {open_set, FAILS},
    [POOL_TASK_SNAPSHOT] = {take_snapshot, FAILS},
    [POOL_TASK_SEND] = {pool_transfer_send, FAILS},
    [POOL_TASK_RECEIVE] = {pool_transfer_receive, CREATES},
    [POOL_TASK_DROP] = {drop_set, SUCCEEDS},
    [POOL_TASK_PREPARE] = {pool_convert_prepare, CREATES},
    [POOL_TASK_SWITCH] = {pool_convert_switch, FAILS},
    [POOL_TASK_REMOVE] = {remove_volume, SUCCEEDS},
    [POOL_TASK_CLAIM] = {pool_claim_directory, RUNS},
    [POOL_TASK_VERIFY] = {pool_verify_snapshot, FAILS},
    [POOL_TASK_SHRINK] = {shrink_pool, SUCCEEDS},
    [POOL_TASK_PROBE] = {pool_probe_run, RUNS},
    [POOL_TASK_COMPARE] = {compare_sets, FAILS},
    [POOL_TASK_SYNC] = {run_sync_step, RUNS},
};

static bool run_task(struct pool_set *s)
{
    const struct pool_order *order = s->order;
    enum without_pool without_pool = tasks[order->task].without_pool;

    /* Only the first generation of a set begins without data. */
    if (order->task == POOL_TASK_PREPARE &&
        (ulid_is_zero(&order->set) || !ulid_equal(&order->set, &order->generation)))
        without_pool = FAILS;
    if (!check_names(s))
        return false;
    if (without_pool == RUNS)
        return tasks[order->task].run(s);
    /* After a success the host forgets the data, which would then stay on the absent disk forever. */
    if ((order->task == POOL_TASK_DROP || order->task == POOL_TASK_REMOVE) &&
        !data_disk_check(arena_printf(&s->job->mem, "%s/data", s->job->data), &s->job->why))
        return false;
    if (without_pool == SUCCEEDS && !pool_exists(s->job))
        return true;
    if (!pool_open(&s->pool, s->job, without_pool == CREATES))
        return false;
    s->directory = arena_printf(&s->job->mem, "%s/%s", s->pool.root, ulid_text(&order->set).s);
    return tasks[order->task].run(s);
}

static void list_sets(struct pool_set *s)
{
    struct backup_entries all = backup_job_list(s->job, s->pool.root);
    struct ulid *ids = arena_array(&s->job->mem, all.count + 1, sizeof(*ids));

    s->result.sets = ids;
    for (size_t i = 0; i < all.count && s->result.sets_n < POOL_RESULT_SETS_MAX_ITEMS; i++)
        s->result.sets_n += ulid_parse(&ids[s->result.sets_n], bytes_str(all.items[i].name)) == 0;
}

bool pool_tasks_run(struct backup_job *job, struct buf *out)
{
    struct pool_set s = {.job = job, .order = &job->order.pool};
    bool ok = run_task(&s) || s.pool.needs_pause;

    if (ok && s.pool.root)
        list_sets(&s);
    if (s.pool.needs_pause)
        s.result = (struct pool_result){.needs_pause = true};
    s.result.fallback = bytes_str(s.pool.no_btrfs_reason ? s.pool.no_btrfs_reason : "");
    s.result.paused_ms = job->result.paused_ms;
    if (ok)
        pool_result_encode(out, &s.result);
    else if (s.order->task == POOL_TASK_SEND)
        pool_transfer_refuse(job);
    return ok;
}
