#include "workload/storage/backup_task.h"

#include "lib/base/volume_names.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/lineage.h"
#include "workload/storage/backup_files.h"
#include "workload/storage/backup_snapshot.h"
#include "workload/storage/live_wal.h"
#include "workload/storage/pool_clone.h"
#include "workload/storage/pool_snapshots.h"
#include "workload/storage/pool_tasks.h"
#include "workload/storage/repository_tasks.h"
#include "workload/storage/restoring.h"
#include "workload/storage/retained_scan.h"
#include "workload/storage/retained_tasks.h"
#include "workload/storage/saving.h"

#include <string.h>
#include <sys/stat.h>

static bool is_wanted(const struct backup_order *order, const char *name)
{
    for (uint32_t i = 0; i < order->wanted_n; i++) {
        if (bytes_equal_str(order->wanted[i], name))
            return true;
    }
    return name[0] == '.' || strcmp(name, BACKUP_REPLACED) == 0 ||
           (order->wanted_n && strcmp(name, BACKUP_CACHE) == 0);
}

static bool sweep_workspaces(struct backup_job *job)
{
    struct backup_entries all = backup_job_list(job, job->root);
    bool ok = true;

    for (size_t i = 0; i < all.count; i++) {
        const char *path = all.items[i].path;

        if (!is_wanted(&job->order, all.items[i].name))
            ok = backup_job_lock(job, path) &&
                 backup_snapshot_delete(job, bytes_str(all.items[i].name)) &&
                 backup_job_remove(job, path) && ok;
    }
    return ok;
}

/* Validates the names of the parts (the directories to back up), because they come from service specifications that
 * other hosts have written. */
static bool validate_parts(struct backup_job *job)
{
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        const struct backup_part *part = &job->order.parts[i];
        const char *name = arena_str(&job->mem, part->name);

        if (!backup_job_source(job, part) || !*name || *name == '.' || strpbrk(name, "/,="))
            return backup_job_fail(job, "invalid name " BYTES_FMT, BYTES_ARG(part->name));
    }
    return true;
}

static struct data_ref make_part_ref(struct backup_job *job, const struct backup_part *part)
{
    struct data_ref ref = {.id = part->id};

    if (part->directory.len)
        ref.directory =
            bytes_str(arena_printf(&job->mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(part->directory),
                                   BYTES_ARG(job->order.slot)));
    return ref;
}

/* A backup of the wrong data would displace the good ones. A restore that cannot succeed must stop no service. */
static bool verify_parts(struct backup_job *job)
{
    bool reads = job->order.task == BACKUP_TASK_PREPARE || job->order.task == BACKUP_TASK_CAPTURE ||
                 job->order.task == BACKUP_TASK_RESTORE_FILE;

    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        struct data_ref ref = make_part_ref(job, &job->order.parts[i]);
        const char *path = retained_locate(job, &ref);

        if (job->order.task == BACKUP_TASK_FETCH && !retained_check_target(job, &ref))
            return false;
        if (reads && (!path || !lineage_verify(path, &ref.id, &job->why)))
            return false;
    }
    return true;
}

/* A restore is a remedy for faults, since it retains whatever it replaces. */
static bool replace_parts(struct backup_job *job)
{
    const struct backup_order *order = &job->order;

    for (uint32_t i = 0; i < order->parts_n; i++) {
        struct data_ref ref = make_part_ref(job, &order->parts[i]);
        const char *name = arena_printf(&job->mem, "%s." BYTES_FMT, ulid_text(&order->request).s,
                                        BYTES_ARG(order->slot));

        if (!retained_prepare_target(job, &ref))
            return false;
        if (!order->discard)
            retained_write_label(job, name, arena_str(&job->mem, order->parts[i].name), &ref);
    }
    bool ok = restoring_replace(job);

    for (uint32_t i = 0; ok && i < order->parts_n; i++) {
        struct data_ref ref = make_part_ref(job, &order->parts[i]);

        ok = lineage_adopt(retained_locate(job, &ref), &ref.id, &job->why) == 0;
    }
    return ok;
}

static bool open_workspace(struct backup_job *job)
{
    const char *data = arena_printf(&job->mem, "%s/data", job->data);

    job->workspace = job->root;
    if (mkdir(data, 0711) == 0) /* services must be able to traverse it, whatever the umask */
        chmod(data, 0711);
    if (!backup_job_mkdir(job, job->root))
        return false;
    if (!job->order.workspace.len)
        return true;
    job->workspace =
        arena_printf(&job->mem, "%s/" BYTES_FMT, job->root, BYTES_ARG(job->order.workspace));
    return backup_job_mkdir(job, job->workspace) && backup_job_lock(job, job->workspace);
}

bool backup_task_run(struct backup_job *job, struct buf *out)
{
    static bool (*const tasks[])(struct backup_job *) = {
        [BACKUP_TASK_PREPARE] = saving_prepare,
        [BACKUP_TASK_CAPTURE] = saving_capture,
        [BACKUP_TASK_UPLOAD] = saving_upload,
        [BACKUP_TASK_FETCH] = restoring_fetch,
        [BACKUP_TASK_REPLACE] = replace_parts,
        [BACKUP_TASK_SECRETS] = restoring_read_secrets,
        [BACKUP_TASK_VERIFY] = repository_tasks_verify,
        [BACKUP_TASK_REKEY] = repository_tasks_rekey,
        [BACKUP_TASK_WATCH] = live_wal_watch};
    bool is_probe = job->order.task == BACKUP_TASK_POOL && job->order.pool.task == POOL_TASK_PROBE;

    if (!is_probe && data_disk_hides_data(arena_printf(&job->mem, "%s/data", job->data), &job->why))
        return false;
    job->root = arena_printf(&job->mem, "%s/data/" BACKUPS_SERVICE, job->data);
    if (job->order.task == BACKUP_TASK_SWEEP)
        return sweep_workspaces(job);
    if (job->order.task == BACKUP_TASK_POOL)
        return pool_tasks_run(job, out);
    if (job->order.task == BACKUP_TASK_SNAPSHOTS)
        return ulid_is_zero(&job->order.snapshots.clone) ? pool_snapshots_run(job, out)
                                                         : pool_clone_run(job);
    if (job->order.task == BACKUP_TASK_INVENTORY)
        return retained_tasks_run(job, out);
    if (!validate_parts(job) || !verify_parts(job) ||
        (job->order.task != BACKUP_TASK_WATCH && !open_workspace(job)))
        return false;
    if (job->order.task == BACKUP_TASK_LIST)
        return restoring_list(job, out);
    if (job->order.task == BACKUP_TASK_LIST_FILES)
        return backup_files_list(job, out);
    if (job->order.task == BACKUP_TASK_RESTORE_FILE)
        return backup_files_restore(job, out);
    if (!tasks[job->order.task](job))
        return false;
    backup_result_encode(out, &job->result);
    return true;
}
