#include "workload/storage/pool_snapshots.h"

#include "core/wire/text.h"
#include "lib/os/file.h"
#include "workload/storage/pool_set.h"
#include "workload/storage/pool_wal.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LABEL_MAX ((size_t)64 << 10)

struct snapshot_task {
    struct pool pool;
    struct backup_job *job;
    const struct snapshot_order *order;
    const char *saved, *live;
    const char *staged; /* the restored data before the exchange, and the old generation after it */
    struct snapshot_result result;
};

static char *join_path(struct snapshot_task *s, const char *directory, const char *name)
{
    return arena_printf(&s->job->mem, "%s/%s", directory, name);
}

static char *snapshot_path(struct snapshot_task *s, const struct ulid *id)
{
    return join_path(s, s->saved, ulid_text(id).s);
}

/* ---- the label ---- */

static bool read_label(struct snapshot_task *s)
{
    struct buf value = {0};
    struct wire_error err;
    int rc = file_read(&value, join_path(s, s->live, POOL_LABEL), LABEL_MAX);
    struct bytes encoded = arena_bytes(&s->job->mem, buf_bytes(&value));

    buf_deinit(&value);
    if (rc == FILE_ABSENT)
        return access(s->live, F_OK) == 0 || backup_job_fail(s->job, "%s is missing", s->live);
    if (rc < 0)
        return backup_job_fail(s->job, "cannot read the label of %s: %s", s->live, strerror(-rc));
    return (rc == 0 && data_label_decode(&s->result.label, encoded, &s->job->mem, &err) == 0) ||
           backup_job_fail(s->job, "the label of %s is damaged", s->live);
}

static bool write_label(struct snapshot_task *s, const char *subvolume, const struct ulid *restore)
{
    struct data_label label = s->order->label ? *s->order->label : s->result.label;
    struct buf value = {0};

    label.restore = *restore;
    data_label_encode(&value, &label);
    int rc = file_write(join_path(s, subvolume, POOL_LABEL), buf_bytes(&value), 0600);

    buf_deinit(&value);
    return rc == 0 || backup_job_fail(s->job, "cannot label %s: %s", subvolume, strerror(-rc));
}

/* ---- snapshots ---- */

/* Replaces a snapshot left by an interrupted attempt, which may be outdated. */
static bool create_snapshot(struct snapshot_task *s)
{
    const char *path = snapshot_path(s, &s->order->create), *warning = NULL;

    return pool_reserve(&s->pool, 0, &warning) && backup_job_mkdir(s->job, s->saved) &&
           pool_subvolume_delete(&s->pool, path) &&
           pool_wal_snapshot(&s->pool, s->live, path, /* read_only= */ true);
}

static bool copy_to_staged(struct snapshot_task *s, const struct backup_entry *entry)
{
    struct subprocess cp = {.argv = (const char *[]){"cp", "--archive", "--reflink=auto", "--",
                                                     entry->path, s->staged, NULL}};

    return subprocess_run(&cp, &s->job->mem) == 0 ||
           backup_job_fail(s->job, "cannot copy %s: %s", entry->path,
                           subprocess_reason(&cp, &s->job->mem));
}

/* Volumes that have joined the set since the snapshot keep their data. Those that have left do not return. */
static bool match_volumes(struct snapshot_task *s)
{
    struct backup_entries now = backup_job_list(s->job, s->live);
    struct backup_entries then = backup_job_list(s->job, s->staged);
    bool ok = (!now.failed && !then.failed) || backup_job_fail(s->job, "cannot list %s", s->live);

    for (size_t i = 0; ok && i < then.count; i++) {
        if (then.items[i].name[0] == '.' ||
            access(join_path(s, s->live, then.items[i].name), F_OK) != 0)
            ok = backup_job_remove(s->job, then.items[i].path);
    }
    for (size_t i = 0; ok && i < now.count; i++) {
        if (now.items[i].name[0] != '.' &&
            access(join_path(s, s->staged, now.items[i].name), F_OK) != 0)
            ok = copy_to_staged(s, &now.items[i]);
    }
    return ok;
}

/* After a failure the data are unchanged. */
static bool restore_snapshot(struct snapshot_task *s)
{
    s->pool.writers_stopped = true;
    return pool_wal_give_up_all(s->job, s->live) && create_snapshot(s) &&
           pool_subvolume_snapshot(&s->pool, snapshot_path(s, &s->order->source), s->staged,
                                   /* read_only= */ false) &&
           match_volumes(s) && write_label(s, s->staged, &s->order->create) &&
           backup_job_sync(s->job, s->staged) &&
           (renameat2(AT_FDCWD, s->staged, AT_FDCWD, s->live, RENAME_EXCHANGE) == 0 ||
            backup_job_fail(s->job, "cannot replace %s: %s", s->live, strerror(errno)));
}

static void report_refusal(struct snapshot_task *s)
{
    s->result.error =
        wire_text_sanitize(&s->job->mem, arena_bytes(&s->job->mem, buf_bytes(&s->job->why)),
                           SNAPSHOT_RESULT_ERROR_MAX);
}

static bool change_generation(struct snapshot_task *s)
{
    const struct snapshot_order *order = s->order;

    if (!read_label(s))
        return false;
    if (!ulid_is_zero(&order->source)) {
        if (!ulid_equal(&s->result.label.restore, &order->create) && !restore_snapshot(s))
            report_refusal(s);
        return backup_job_sync(s->job, s->live);
    }
    if (!ulid_is_zero(&order->create) && !create_snapshot(s) && !s->pool.needs_pause)
        report_refusal(s);
    s->result.needs_pause = s->pool.needs_pause;
    return !order->label || s->pool.needs_pause || write_label(s, s->live, &(struct ulid){0});
}

static bool list_snapshots(struct snapshot_task *s)
{
    struct backup_entries all = backup_job_list(s->job, s->saved);
    struct ulid *ids = arena_array(&s->job->mem, all.count + 1, sizeof(*ids));

    if (all.failed && access(s->saved, F_OK) == 0)
        return backup_job_fail(s->job, "cannot list %s", s->saved);
    s->result.present = ids;
    for (size_t i = 0; i < all.count && s->result.present_n < SNAPSHOT_RESULT_PRESENT_MAX_ITEMS;
         i++)
        s->result.present_n +=
            ulid_parse(&ids[s->result.present_n], bytes_str(all.items[i].name)) == 0;
    return true;
}

/* Delete first, because a full pool cannot take a snapshot. */
static bool run_order(struct snapshot_task *s)
{
    const struct snapshot_order *order = s->order;

    if (!pool_open(&s->pool, s->job, /* create= */ false))
        return false;
    const char *set = join_path(s, s->pool.root, ulid_text(&order->set).s);

    s->saved = join_path(s, set, "saved");
    s->staged = join_path(s, s->saved, "staged");
    s->live =
        arena_printf(&s->job->mem, "%s/" POOL_LIVE "%s", set, ulid_text(&order->generation).s);
    if (access(set, F_OK) == 0 && !backup_job_lock(s->job, set))
        return false;
    for (uint32_t k = 0; k < order->remove_n; k++) {
        if (!pool_subvolume_delete(&s->pool, snapshot_path(s, &order->remove[k])))
            return false;
    }
    /* Their rows are deleted next, so nothing would remove one that a power loss has brought back. */
    if (order->remove_n && !backup_job_sync(s->job, s->pool.root))
        return false;
    if (!pool_subvolume_delete(&s->pool, s->staged) ||
        (!ulid_is_zero(&order->generation) && !change_generation(s)))
        return false;
    (void)pool_subvolume_delete(&s->pool, s->staged);
    (void)rmdir(s->saved);
    return list_snapshots(s);
}

bool pool_snapshots_run(struct backup_job *job, struct buf *out)
{
    struct snapshot_task s = {.job = job, .order = &job->order.snapshots};

    if ((pool_exists(job) || !ulid_is_zero(&s.order->generation)) && !run_order(&s))
        return false;
    snapshot_result_encode(out, &s.result);
    return true;
}
