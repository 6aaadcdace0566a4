#include "workload/storage/wal_saving.h"

#include "lib/os/clock.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/postgres_files.h"
#include "workload/storage/backup_history.h"
#include "workload/storage/live_wal.h"
#include "workload/storage/wal_chain.h"
#include "workload/storage/wal_marks.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define DIRECTORY (O_RDONLY | O_DIRECTORY)
/* A restore waits for its tail, so an upload that is slower than this is given up. */
#define TAIL_BYTES_PER_S (UINT64_C(1) << 20)

static const struct wal_link *find_last_link(struct backup_job *job,
                                             const struct restic_snapshots *all)
{
    struct wal_chain chain = wal_chain_read(all, job->order.slot, &job->mem);

    return wal_chain_find_base(&chain, &job->order.postgres->status.mark,
                               restic_find_newest(all, restic_host(job), /* until_ms= */ 0));
}

/* ---- a backup ---- */

void wal_saving_plan(struct backup_job *job, const struct restic_snapshots *all)
{
    struct backup_plan *plan = &job->result.plan;
    int64_t now_ms = clock_wall_us() / KITH_MS;

    if (!job->order.postgres)
        return;
    const struct wal_link *last = find_last_link(job, all);

    if (last)
        plan->wal_parent = last->mark;
    plan->wal_ms = plan->from_pool || job->order.pause_ms ? now_ms : 0;
    plan->wal_kept = 1 + wal_chain_count_needed(all, restic_host(job),
                                                now_ms - (int64_t)job->order.postgres->window_ms);
}

/* The copy may have commits from after the plan. A commit from the future shows only that a clock was wrong. */
static int64_t choose_time(int64_t planned_ms, int64_t last_commit_ms)
{
    return last_commit_ms > planned_ms && last_commit_ms <= clock_wall_us() / KITH_MS
               ? last_commit_ms
               : planned_ms;
}

/* The restore of a snapshot has discarded the commits between the snapshot's last one and the restore. */
static struct restore_window find_period(const struct backup_job *job, int wal)
{
    const struct wal_mark *parent = &job->order.plan.wal_parent, *mark = &job->result.wal.mark;
    int64_t replaced_ms = job->order.postgres->status.replaced_ms;
    struct wal_stop last = {.time_ms = mark->time_ms};

    if (replaced_ms && replaced_ms < mark->time_ms)
        (void)wal_marks_find_stop(&last, wal, parent, mark->end, replaced_ms);
    return last.time_ms > parent->time_ms ? (struct restore_window){parent->time_ms, last.time_ms}
                                          : (struct restore_window){0};
}

/* initdb does not log all its changes, and the entrypoint edits the configuration, which no replay would repeat. */
static bool is_set_up(struct backup_job *job, int pgdata)
{
    return *postgres_read_pid_file(pgdata, &job->mem).address;
}

/* A restored backup gets no parent, even if it descends from one: until the restore, another history was current. */
static bool read_mark(struct backup_job *job, int pgdata, struct restore_window *ret_period)
{
    const struct backup_plan *plan = &job->order.plan;
    struct wal_mark *mark = &job->result.wal.mark;
    int wal = beneath_open(pgdata, "pg_wal", DIRECTORY, BENEATH_NO_LINKS);
    struct postgres_control control = {0};
    bool is_primary = wal >= 0 && wal_marks_read_control(&control, pgdata) &&
                      faccessat(pgdata, "standby.signal", F_OK, AT_SYMLINK_NOFOLLOW) != 0;
    bool continues = is_primary && !job->order.postgres->restored && plan->wal_parent.time_ms &&
                     wal_marks_find_after(mark, wal, &control, &plan->wal_parent);
    bool ok =
        continues || (is_primary && is_set_up(job, pgdata) && wal_marks_find(mark, wal, &control));

    mark->catalog = control.catalog;
    mark->time_ms = choose_time(plan->wal_ms, mark->time_ms);
    *ret_period = continues ? find_period(job, wal) : (struct restore_window){0};
    if (wal >= 0)
        close(wal);
    return ok;
}

/* The backup has begun before the service got the key, or before the database was set up. */
static bool is_premature(struct backup_job *job, const char *directory, struct bytes pgdata)
{
    int fd = beneath_open_in(directory, arena_str(&job->mem, pgdata), DIRECTORY, BENEATH_NO_LINKS);
    bool is_unfinished = fd < 0 ? errno == ENOENT : !is_set_up(job, fd);

    if (fd >= 0)
        close(fd);
    return is_unfinished || !job->order.plan.wal_kept;
}

const char *wal_saving_describe(struct backup_job *job, const char *directory)
{
    struct wal_status *status = &job->result.wal;
    struct restore_window period = {0};

    if (!job->order.postgres)
        return NULL;
    struct bytes running = live_wal_find_pgdata(job);
    struct bytes path = running.len ? running : job->order.plan.wal_parent.pgdata;
    int pgdata =
        job->order.plan.wal_ms && wal_chain_is_valid_path(path)
            ? beneath_open_in(directory, arena_str(&job->mem, path), DIRECTORY, BENEATH_NO_LINKS)
            : -1;
    bool ok = pgdata >= 0 && read_mark(job, pgdata, &period);

    if (pgdata >= 0)
        close(pgdata);
    if (!ok) {
        bool is_lasting = running.len && !is_premature(job, directory, running);

        *status = (struct wal_status){.state = is_lasting ? WAL_STATE_UNUSABLE : WAL_STATE_UNKNOWN};
        return NULL;
    }
    status->state = WAL_STATE_CONTINUOUS;
    status->mark.pgdata = path;
    if (status->mark.time_ms < job->order.at_ms)
        job->order.at_ms = status->mark.time_ms;
    return wal_chain_format_labels(&status->mark, period, &job->mem);
}

static void forget_orphans(struct restic *r, const struct wal_chain *chain)
{
    const char **argv = arena_array(&r->job->mem, chain->count + 3, sizeof(*argv));
    size_t n = 0;

    argv[n++] = "forget";
    argv[n++] = "--quiet";
    for (size_t i = 0; i < chain->count; i++) {
        if (chain->links[i].is_tail && !chain->links[i].parent)
            argv[n++] = chain->links[i].snapshot->id;
    }
    if (n > 2) /* after a failure, the next backup tries again */
        (void)restic_run(r, &(struct subprocess){.argv = argv});
}

/* The windows come from a new listing, so they promise nothing that the expiry or a user has removed. */
static struct wal_chain list_windows(struct restic *r, uint32_t catalog)
{
    struct backup_job *job = r->job;
    struct restic_snapshots all;

    if (!restic_list(r, &all) || all.unreadable_n)
        return (struct wal_chain){0};
    struct wal_chain chain = wal_chain_read(&all, job->order.slot, &job->mem);

    if (!catalog && chain.count)
        catalog = chain.links[chain.count - 1].mark.catalog;
    wal_chain_list_windows(&job->result.wal, &chain, catalog, &job->mem);
    return chain;
}

void wal_saving_finish(struct restic *r)
{
    if (!r->job->order.postgres)
        return;
    struct wal_chain chain = list_windows(r, r->job->result.wal.mark.catalog);

    forget_orphans(r, &chain);
}

/* ---- a tail ---- */

static bool upload_tail(struct restic *r, const struct wal_mark *mark,
                        const struct wal_mark *parent, const char *directory)
{
    struct arena *mem = &r->job->mem;
    struct restore_window period = {parent->time_ms, mark->time_ms};
    const char *argv[] = {
        "backup",
        "--quiet",
        arena_printf(mem, "--host=" WAL_CHAIN_TAIL_PREFIX BYTES_FMT, BYTES_ARG(r->job->order.slot)),
        arena_printf(mem, "--tag=%s", wal_chain_format_labels(mark, period, mem)),
        ".",
        NULL};
    kith_time transfer_us = (kith_time)((mark->end - parent->end) / TAIL_BYTES_PER_S) * KITH_SEC;

    return restic_run(r, &(struct subprocess){.argv = argv,
                                              .cwd = directory,
                                              .timeout_us = RESTIC_QUICK_US + transfer_us});
}

void wal_saving_save_tail(struct restic *r, const struct restic_snapshots *all)
{
    struct backup_job *job = r->job;
    const struct wal_link *last = live_wal_may_continue(job) ? find_last_link(job, all) : NULL;
    const char *directory = backup_job_path(job, BACKUP_WAL);
    struct wal_mark mark;

    if (last && backup_history_check_owner(job, all) && backup_job_remove(job, directory) &&
        backup_job_mkdir(job, directory) && live_wal_copy(job, &mark, &last->mark, directory)) {
        if (upload_tail(r, &mark, &last->mark, directory))
            (void)list_windows(r, mark.catalog);
        else
            job->result.text = bytes_str("the repository has not taken the WAL of the former data");
    }
    (void)backup_job_remove(job, directory);
    buf_reset(&job->why);
}
