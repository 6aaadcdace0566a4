#include "workload/storage/expiry.h"

#include "lib/base/ascii.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

bool expiry_prepare(struct backup_job *job, const struct restic_snapshots *all)
{
    const char *latest =
        arena_printf(&job->mem, "%" PRId64, all->count ? all->items[all->count - 1].time_ms : 0);

    return rundir_write(job->workspace, BACKUP_LATEST, bytes_str(latest), /* sync= */ false) == 0 ||
           backup_job_fail(job, "cannot write into %s: %s", job->workspace, strerror(errno));
}

/* Counts the snapshots that are dated after the new one: those of the slot or of secrets, whichever are more. */
static bool count_later(uint64_t *ret, struct restic *r)
{
    struct backup_job *job = r->job;
    struct bytes latest = rundir_read(job->workspace, BACKUP_LATEST, &job->mem);
    const char *host = restic_host(job);
    uint64_t latest_ms, data = 0, secrets = 0;
    struct restic_snapshots all;

    *ret = 0;
    if (latest.len && ascii_read_number(latest, INT64_MAX, &latest_ms) &&
        (int64_t)latest_ms < job->order.at_ms)
        return true;
    if (!restic_list(r, &all) || !restic_check_complete(job, &all))
        return false;
    for (size_t i = all.count; i-- > 0 && all.items[i].time_ms > job->order.at_ms;) {
        data += strcmp(all.items[i].host, host) == 0;
        secrets += strcmp(all.items[i].host, RESTIC_SECRETS) == 0;
    }
    *ret = data > secrets ? data : secrets;
    return true;
}

static const char *format_rule(const char *period, uint32_t count, uint64_t later,
                               struct arena *mem)
{
    return arena_printf(mem, "--keep-%s=%" PRIu64, period, count ? count + later : 0);
}

/* Some versions of restic exit with 0 although the target has refused to delete a file. */
static bool run_removal(struct restic *r, const char *const *argv)
{
    struct subprocess call = {.argv = argv};

    if (!restic_run(r, &call))
        return false;
    const char *refusal = strstr(call.errors, "unable to remove ");

    return !refusal || !strstr(refusal, " from the repository") ||
           backup_job_fail(r->job, "restic: %.*s", (int)strcspn(refusal, "\n"), refusal);
}

static bool forget_snapshots(struct restic *r, const struct backup_retention *keep)
{
    struct arena *mem = &r->job->mem;
    uint32_t needed = r->job->order.plan.wal_kept ? r->job->order.plan.wal_kept : 1;
    uint64_t later;

    if (!count_later(&later, r))
        return false;
    const char *argv[] = {
        "forget",
        "--quiet",
        "--group-by=host",
        arena_printf(mem, "--host=%s", restic_host(r->job)),
        arena_printf(mem, "--host=%s", RESTIC_SECRETS),
        format_rule("last", keep->last > needed ? keep->last : needed, later, mem),
        format_rule("hourly", keep->hourly, later, mem),
        format_rule("daily", keep->daily, later, mem),
        format_rule("weekly", keep->weekly, later, mem),
        format_rule("monthly", keep->monthly, later, mem),
        format_rule("yearly", keep->yearly, later, mem),
        NULL};

    return run_removal(r, argv);
}

bool expiry_run(struct restic *r)
{
    const struct backup_retention *keep = &r->job->order.keep;
    bool has_policy =
        keep->last || keep->hourly || keep->daily || keep->weekly || keep->monthly || keep->yearly;

    return (!has_policy || forget_snapshots(r, keep)) &&
           (!r->job->order.prune || run_removal(r, (const char *[]){"prune", "--quiet", NULL}));
}
