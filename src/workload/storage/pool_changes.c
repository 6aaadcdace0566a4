#include "workload/storage/pool_changes.h"

#include "workload/storage/pool_mirror.h"
#include "workload/storage/pool_plain.h"

#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* After an error btrfs becomes read-only, and syncfs() then succeeds without committing the last writes. */
bool pool_changes_sync(struct pool *p)
{
    struct statvfs fs;

    if (p->no_btrfs_reason)
        return true;
    return backup_job_sync(p->job, p->root) &&
           ((statvfs(p->root, &fs) == 0 && !(fs.f_flag & ST_RDONLY)) ||
            backup_job_fail(p->job, "%s is read-only", p->root));
}

/* A restore puts another subvolume at the same path. */
bool pool_changes_in_subvolume(const char *live, const char *snapshot)
{
    struct btrfs_ioctl_get_subvol_info_args now, then;

    return !pool_subvolume_info(live, &now) || !pool_subvolume_info(snapshot, &then) ||
           memcmp(then.parent_uuid, now.uuid, sizeof(now.uuid)) != 0 ||
           now.generation > then.otransid;
}

bool pool_changes_in_set(struct pool_set *s)
{
    const char *live = pool_set_live_path(s, &s->order->generation);
    const char *snapshot = pool_set_snapshot_path(s, &s->order->snapshot.id);

    if (!s->pool.no_btrfs_reason)
        return pool_changes_in_subvolume(live, snapshot);
    return access(snapshot, F_OK) != 0 ||
           !pool_mirror_is_current(&s->pool, live, pool_set_path(s, POOL_PLAIN_MIRROR),
                                   s->order->since_ms);
}

/* The snapshot itself has raised `generation`. `ctransid` follows only changes of inodes, and suffices as a hint. */
void pool_changes_describe_snapshot(struct pool_set *s)
{
    const char *live = pool_set_live_path(s, &s->order->generation);
    struct btrfs_ioctl_get_subvol_info_args now, then;

    if (s->pool.no_btrfs_reason) {
        s->result.since_ms =
            pool_mirror_read_stamp_ms(&s->pool, live, pool_set_path(s, POOL_PLAIN_MIRROR));
        s->result.unchanged = s->result.since_ms && s->result.since_ms == s->order->since_ms;
        return;
    }
    s->result.unchanged =
        pool_subvolume_info(live, &now) &&
        pool_subvolume_info(pool_set_snapshot_path(s, &s->order->previous.id), &then) &&
        memcmp(then.parent_uuid, now.uuid, sizeof(now.uuid)) == 0 && now.ctransid <= then.otransid;
}
