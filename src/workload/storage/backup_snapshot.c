#include "workload/storage/backup_snapshot.h"

#include "workload/runtime/storage_layout.h"
#include "workload/storage/local_copy.h"
#include "workload/storage/pool.h"
#include "workload/storage/pool_wal.h"
#include "workload/storage/subprocess.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

static const char *snapshot_path(struct backup_job *job, struct bytes workspace)
{
    return arena_printf(&job->mem, "%s/data/" POOL_DIRECTORY "/backup-" BYTES_FMT, job->data,
                        BYTES_ARG(workspace));
}

const char *backup_snapshot_parts_path(struct backup_job *job)
{
    return arena_printf(&job->mem, "%s/parts", snapshot_path(job, job->order.workspace));
}

static const char *find_subvolume(struct backup_job *job)
{
    struct btrfs_ioctl_get_subvol_info_args info;
    const char *live = NULL;

    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        const char *next = backup_job_subvolume(job, &job->order.parts[i]);

        if (!next || (live && strcmp(live, next) != 0))
            return NULL;
        live = next;
    }
    return live && pool_subvolume_info(live, &info) ? live : NULL;
}

/* A kithd of version 0.3.0, which names no cluster, expects a local copy. */
bool backup_snapshot_is_possible(struct backup_job *job)
{
    return !ulid_is_zero(&job->order.cluster) && find_subvolume(job);
}

/* A write during the snapshot can leave its times in it, but not its data. restic would then skip that file in all
 * later backups, so it gets a change time that no later snapshot has. */
static bool touch_recent_files(struct backup_job *job, int64_t since_s)
{
    struct subprocess find = {
        .argv = (const char *[]){"find", backup_snapshot_parts_path(job), "-type", "f", "-newerct",
                                 arena_printf(&job->mem, "@%" PRId64, since_s), "-exec", "touch",
                                 "-ach", "{}", "+", NULL}};

    return subprocess_run(&find, &job->mem) == 0 ||
           backup_job_fail(job, "%s", subprocess_reason(&find, &job->mem));
}

static bool gather_parts(struct backup_job *job, const char *snapshot)
{
    const char *parts = backup_snapshot_parts_path(job);
    bool ok = backup_job_mkdir(job, parts);

    for (uint32_t i = 0; ok && i < job->order.parts_n; i++) {
        const struct backup_part *part = &job->order.parts[i];

        ok = backup_job_rename(
            job,
            arena_printf(&job->mem, "%s/%s%s", snapshot, ulid_text(&part->id).s,
                         part->directory.len ? "" : "/" STORAGE_VOLUME_FILES),
            arena_printf(&job->mem, "%s/" BYTES_FMT, parts, BYTES_ARG(part->name)));
    }
    return ok;
}

bool backup_snapshot_take(struct backup_job *job)
{
    const char *live = find_subvolume(job), *path = snapshot_path(job, job->order.workspace),
               *warning;
    int64_t began_s = local_copy_stamp();
    struct pool pool;

    if (!live)
        return backup_job_fail(job, "the data have left the pool meanwhile");
    if (!pool_open(&pool, job, /* create= */ false) || !pool_reserve(&pool, 0, &warning) ||
        !pool_wal_snapshot(&pool, live, path, /* read_only= */ false))
        return false;
    if (gather_parts(job, path) && touch_recent_files(job, began_s))
        return true;
    (void)pool_subvolume_delete(&pool, path);
    return false;
}

bool backup_snapshot_delete(struct backup_job *job, struct bytes workspace)
{
    const char *path = snapshot_path(job, workspace);
    struct pool pool;

    if (access(path, F_OK) != 0)
        return true;
    if (!pool_open(&pool, job, /* create= */ false) || !pool_subvolume_delete(&pool, path))
        return false;
    if (!pool_remove_if_empty(&pool)) /* the volumes may have left during the backup */
        buf_reset(&job->why);
    close(pool.lock_fd);
    return true;
}
