#include "workload/storage/backup_history.h"

#include "core/wire/text.h"
#include "lib/base/ascii.h"
#include "lib/base/emptied.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

static uint64_t number_or_zero(struct bytes text)
{
    uint64_t number;

    return text.len && ascii_read_number(text, INT64_MAX, &number) ? number : 0;
}

static uint64_t serial_of(const struct restic_snapshot *s)
{
    return s ? number_or_zero(restic_find_label(s, "serial")) : 0;
}

uint64_t backup_history_allocated_bytes(const struct restic_snapshot *s)
{
    return number_or_zero(restic_find_label(s, "allocated"));
}

struct backup_suspension backup_history_read_suspension(const struct restic_snapshot *s,
                                                        struct arena *mem)
{
    struct bytes reverted = restic_find_label(s, "reverted");
    struct bytes intact = reverted.len ? reverted : restic_find_label(s, "emptied");

    return (struct backup_suspension){
        .snapshot = wire_text_sanitize(mem, intact, BACKUP_SUSPENSION_SNAPSHOT_MAX),
        .reverted = reverted.len > 0};
}

/* Returns the last snapshot with labels, or NULL. `host` selects one slot, unless it is NULL. */
static const struct restic_snapshot *find_last_labelled(const struct restic_snapshots *all,
                                                        const char *host)
{
    const struct restic_snapshot *last = NULL;

    for (size_t i = 0; i < all->count; i++) {
        const struct restic_snapshot *s = &all->items[i];

        if (serial_of(s) && serial_of(s) >= serial_of(last) &&
            (!host || strcmp(s->host, host) == 0))
            last = s;
    }
    return last;
}

static bool is_same_data(const struct backup_order *order, const struct restic_snapshot *last)
{
    bool shares = false;

    for (uint32_t i = 0; i < order->parts_n; i++) {
        const struct backup_part *previous = restic_find_part(last, order->parts[i].name);

        if (previous && !ulid_equal(&previous->id, &order->parts[i].id))
            return false;
        shares = shares || previous;
    }
    return shares;
}

/* Returns whether the slot has no backup, or its newest one is of the present data. */
static bool continues_newest(struct backup_job *job, const struct restic_snapshots *all)
{
    const struct restic_snapshot *newest =
        restic_find_newest(all, restic_host(job), /* until_ms= */ 0);

    return !newest || is_same_data(&job->order, newest);
}

/* Version 0.3.0 wrote no labels. The ids of volumes and directories are unique to a cluster, except that a restored
 * one (core/state/restore.h) shares them with its original. */
static bool is_own_or_unused(struct backup_job *job, const struct restic_snapshots *all)
{
    const struct restic_snapshot *newest =
        restic_find_newest(all, restic_host(job), /* until_ms= */ 0);
    bool has_data = false;

    for (size_t i = 0; i < all->count; i++)
        has_data |= all->items[i].parts_n > 0;
    if (ulid_ms(&job->order.cluster) == 0)
        return !has_data;
    return !has_data || job->order.has_written || (newest && is_same_data(&job->order, newest));
}

static bool is_written_by(const struct restic_snapshot *s, const struct ulid *cluster)
{
    return !ulid_is_zero(cluster) &&
           bytes_equal_str(restic_find_label(s, "cluster"), ulid_text(cluster).s);
}

/* The other cluster of a realm is known by its id, even if it was restored and writes under another one. */
static bool is_written_by_partner(const struct restic_snapshot *s, const struct backup_job *job)
{
    return is_written_by(s, &job->order.partner) ||
           bytes_equal_str(restic_find_label(s, "origin"), ulid_text(&job->order.partner).s);
}

bool backup_history_check_owner(struct backup_job *job, const struct restic_snapshots *all)
{
    if (!restic_check_complete(job, all))
        return false;
    /* During an upgrade, the order can come from a kithd of version 0.3.0, which names no cluster. */
    if (ulid_is_zero(&job->order.cluster))
        return true;
    const struct restic_snapshot *last = find_last_labelled(all, /* host= */ NULL);

    if (last && !job->order.adopt && is_written_by_partner(last, job) &&
        number_or_zero(restic_find_label(last, "takeover")) > job->order.takeover_ms)
        return backup_job_fail(
            job, "the other cluster of the realm has taken over, and has backed up newer data. "
                 "If that cluster is gone, `kith backups adopt` takes the repository back");
    bool is_own = last
                      ? is_written_by(last, &job->order.cluster) || is_written_by_partner(last, job)
                      : is_own_or_unused(job, all);

    return is_own || job->order.adopt ||
           backup_job_fail(
               job,
               "the repository %s to another cluster, so this one only reads it. If that cluster is gone, "
               "`kith backups adopt` takes the repository over; otherwise change `backup.to`",
               last ? "belongs" : "may belong");
}

static const char *size_label(struct backup_job *job, uint32_t part)
{
    return arena_printf(&job->mem, "bytes:" BYTES_FMT, BYTES_ARG(job->order.parts[part].name));
}

static void inherit_labels(struct backup_job *job, const struct restic_snapshot *last)
{
    struct backup_plan *plan = &job->result.plan;
    uint64_t *sizes = arena_array(&job->mem, job->order.parts_n, sizeof(*sizes));

    for (uint32_t i = 0; i < job->order.parts_n; i++)
        sizes[i] = number_or_zero(restic_find_label(last, size_label(job, i)));
    plan->previous = bytes_of(last->id, strnlen(last->id, RESTIC_SHORT_ID));
    plan->previous_bytes = sizes;
    plan->previous_bytes_n = job->order.parts_n;
    plan->suspension = backup_history_read_suspension(last, &job->mem);
}

/*
 * The serial is on the data's disk before its snapshot exists, so only a disk that went back in time has a lower one
 * than the repository. After a move or a failover the workspace is new, and has none.
 */
bool backup_history_plan(struct backup_job *job, const struct restic_snapshots *all)
{
    const struct restic_snapshot *last = find_last_labelled(all, restic_host(job));
    uint64_t on_disk = number_or_zero(rundir_read(job->workspace, BACKUP_SERIAL, &job->mem));
    uint64_t highest = serial_of(find_last_labelled(all, /* host= */ NULL));
    struct backup_plan *plan = &job->result.plan;

    if (!backup_history_check_owner(job, all))
        return false;
    if (!job->order.may_differ && !continues_newest(job, all))
        return backup_job_fail(
            job,
            "the repository's last backup is of other data. If the present data are right, "
            "repeat this with --force, as in `kith backups run --force`. Only if they are empty or wrong, replace them by `kith restore`");
    plan->serial = (on_disk > highest ? on_disk : highest) + 1;
    if (last && !job->order.accept)
        inherit_labels(job, last);
    if (on_disk && on_disk < serial_of(last) && !job->order.accept && !job->order.may_differ &&
        !plan->suspension.snapshot.len && !is_written_by_partner(last, job)) {
        plan->suspension = (struct backup_suspension){.snapshot = plan->previous, .reverted = true};
        return true; /* the old serial is the only evidence until a snapshot has the label */
    }
    return rundir_write(job->workspace, BACKUP_SERIAL,
                        bytes_str(arena_printf(&job->mem, "%" PRIu64, plan->serial)),
                        /* sync= */ true) == 0 ||
           backup_job_fail(job, "cannot write into %s: %s", job->workspace, strerror(errno));
}

/* A backup may have far more WAL than data, and the next one none. */
static uint64_t measure_wal(struct backup_job *job, const char *directory, struct bytes part)
{
    const char *pgdata = arena_str(&job->mem, job->result.wal.mark.pgdata);

    if (!bytes_equal(part, bytes_of(pgdata, strcspn(pgdata, "/"))))
        return 0;
    return disk_measure_tree(arena_printf(&job->mem, "%s/%s/pg_wal", directory, pgdata)).apparent;
}

const char *backup_history_make_labels(struct backup_job *job, const char *directory)
{
    const struct backup_plan *plan = &job->order.plan;
    struct backup_suspension *suspension = &job->result.suspension;
    struct buf labels = {0};
    uint64_t allocated = 0;

    *suspension = plan->suspension;
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        struct tree_size size = disk_measure_tree(arena_printf(
            &job->mem, "%s/" BYTES_FMT, directory, BYTES_ARG(job->order.parts[i].name)));
        uint64_t before = i < plan->previous_bytes_n ? plan->previous_bytes[i] : 0;
        uint64_t bytes = size.apparent - measure_wal(job, directory, job->order.parts[i].name);
        uint64_t comparable = plan->wal_parent.time_ms ? bytes : size.apparent;

        if (!suspension->snapshot.len &&
            (emptied_between(before, comparable) || (before && !comparable)))
            suspension->snapshot = plan->previous;
        buf_printf(&labels, "%s:%" PRIu64 ",", size_label(job, i), bytes);
        allocated += size.allocated;
    }
    buf_printf(&labels, "cluster:%s,serial:%" PRIu64 ",allocated:%" PRIu64,
               ulid_text(&job->order.cluster).s, plan->serial, allocated);
    if (!ulid_is_zero(&job->order.origin))
        buf_printf(&labels, ",origin:%s", ulid_text(&job->order.origin).s);
    if (job->order.takeover_ms)
        buf_printf(&labels, ",takeover:%" PRIu64, job->order.takeover_ms);
    if (suspension->snapshot.len)
        buf_printf(&labels, ",%s:" BYTES_FMT, suspension->reverted ? "reverted" : "emptied",
                   BYTES_ARG(suspension->snapshot));
    const char *text = arena_str(&job->mem, buf_bytes(&labels));

    buf_deinit(&labels);
    return text;
}
