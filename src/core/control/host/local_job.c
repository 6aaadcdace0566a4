#include "core/control/host/local_job.h"

#include "core/control/host/lifecycle.h"
#include "core/control/host/local_instance.h"
#include "core/control/placement/job_runs.h"
#include "core/control/services/run_grants.h"
#include "core/state/journal.h"

/* Returns a zeroed grant if no host was granted the run. */
static struct job_run grant_of(const struct turn *t, const struct local_instance *i)
{
    struct arena mem = {0};
    struct job_row row = run_grants_read(t->state, &i->service, &mem);
    const struct job_run *run = run_grants_find(&row, &i->id);
    struct job_run ret = run ? *run : (struct job_run){0};

    arena_deinit(&mem);
    return ret;
}

/* Whether the grantee reports that it will not start the granted attempt. */
static bool has_grantee_refused(const struct context *c, const struct job_run *grant)
{
    const struct instance *i = catalog_instance(&c->catalog, &grant->node, &grant->id);
    struct arena mem = {0};
    const struct instance_row *row =
        i && i->state == INSTANCE_STATE_REFUSED ? instance_decode(i, &mem) : NULL;
    bool refused = row && !row->started_ms &&
                   (!grant->attempt || (run_grants_same_series(row->attempt, grant->attempt) &&
                                        row->attempt >= grant->attempt));

    arena_deinit(&mem);
    return refused;
}

static bool is_granted_here(const struct context *c, const struct job_run *grant)
{
    return ulid_equal(&grant->node, &c->self);
}

/* Whether another host has the grant, and may start the run. */
static bool is_granted_elsewhere(const struct context *c, const struct job_run *grant)
{
    return !ulid_is_zero(&grant->node) && !is_granted_here(c, grant) &&
           !has_grantee_refused(c, grant);
}

/* Whether this host was granted the run before it lost or dropped its record. The run may have started then. */
static bool may_have_run_before(const struct context *c, const struct job_run *grant,
                                const struct local_instance *i)
{
    return is_granted_here(c, grant) && grant->attempt &&
           !run_grants_same_series(grant->attempt, i->run_attempt);
}

bool local_job_may_retry(const struct context *c, const struct turn *t,
                         const struct local_instance *i)
{
    if (i->state != INSTANCE_STATE_STOPPED || i->started_ms || i->done ||
        !local_own_placement(c, i))
        return false;
    struct job_run grant = grant_of(t, i);

    return !is_granted_elsewhere(c, &grant);
}

/* Names the missing voters only if there is no quorum. With a quorum the wait takes milliseconds. */
static void set_wait_reason(const struct context *c, struct local_instance *i)
{
    struct arena mem = {0};
    bool has_majority = quorum_has_majority(quorum_of(&c->catalog));

    local_instance_set_reason(i, "waits until a majority of the voters knows that it runs here%s",
                              has_majority ? "" : quorum_describe(&mem, &c->catalog, ": ", ""));
    arena_deinit(&mem);
}

bool local_job_may_start(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i)
{
    struct job_run grant = grant_of(t, i);

    if (!i->run_grant_seen)
        i->run_retried = !ulid_is_zero(&grant.node);
    i->run_grant_seen = true;
    if (is_granted_here(c, &grant) && (!grant.attempt || grant.attempt == i->run_attempt))
        return true;
    if (may_have_run_before(c, &grant, i))
        return false; /* local_job_report_skipped() ends it */
    if (is_granted_elsewhere(c, &grant)) {
        local_instance_set_reason(i, "another host runs it");
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
        return false;
    }
    if (job_runs_is_premature(t->state, i->spec, i->scheduled_run_ms)) {
        local_instance_set_reason(i, "it was scheduled by a clock that is ahead");
        local_instance_publish(c, t, i);
        return false;
    }
    i->run_previous_host = grant.node;
    i->run_previous_attempt = grant.attempt;
    locals->has_requests = i->awaits_grant = true;
    set_wait_reason(c, i);
    local_instance_publish(c, t, i);
    return false;
}

/* Whether the run was withdrawn or refused before it started. */
static bool is_unstarted(const struct local_instance *i)
{
    return i->scheduled_run_ms &&
           (i->state == INSTANCE_STATE_STOPPED || i->state == INSTANCE_STATE_REFUSED) &&
           !i->started_ms && !i->done;
}

static void report_superseded(const struct context *c, struct turn *t, struct local_instance *i)
{
    if (!is_unstarted(i) || i->run_superseded || local_own_placement(c, i) || !i->spec)
        return;
    struct arena mem = {0};
    struct job_row row = run_grants_read(t->state, &i->service, &mem);
    const struct job_run *run = run_grants_find(&row, &i->id);

    i->run_superseded = run && ulid_equal(&run->node, &c->self) && run != &row.runs[row.runs_n - 1];
    if (i->run_superseded)
        journal_add(t->journal, t->wall_us / KITH_MS, "job-missed", i->spec->name,
                    "run %s was not started: another run of the job took its place",
                    ulid_text(&i->id).s);
    arena_deinit(&mem);
}

void local_job_report_skipped(struct local_instances *locals, struct context *c, struct turn *t,
                              struct local_instance *i)
{
    if (!i->scheduled_run_ms || i->phase != PHASE_IDLE || i->started_ms || i->done)
        return;
    struct job_run grant = grant_of(t, i);

    if (!may_have_run_before(c, &grant, i)) {
        report_superseded(c, t, i);
        return;
    }
    if (i->spec)
        journal_add(t->journal, t->wall_us / KITH_MS, "job-lost", i->spec->name,
                    "this host has no record of how run %s ended: it is not repeated",
                    ulid_text(&i->id).s);
    local_instance_set_reason(i, "it may have run here before, and is not repeated");
    i->exit_status = INT64_MIN;
    i->done = true;
    i->ended_ms = t->wall_us / KITH_MS;
    lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
}

/* The request for the grant may still be in flight, or may have succeeded while this host was down. */
static bool may_be_granted(const struct local_instances *locals, const struct turn *t,
                           const struct local_instance *i)
{
    struct arena mem = {0};
    struct job_row row = run_grants_read(t->state, &i->service, &mem);
    struct local_instance *other;
    uint32_t later_runs = 0;
    bool latest = true;

    for (uint32_t k = 0; k < row.runs_n; k++)
        latest = latest && row.runs[k].scheduled_ms < i->scheduled_run_ms;
    arena_deinit(&mem);
    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        later_runs += other->scheduled_run_ms > i->scheduled_run_ms &&
                      ulid_equal(&other->service, &i->service);
    }
    return latest && later_runs < LOCAL_JOB_HISTORY_MAX;
}

bool local_job_has_unused_grant(const struct local_instances *locals, const struct context *c,
                                const struct turn *t, const struct local_instance *i)
{
    if (!i->scheduled_run_ms || i->run_superseded ||
        (i->state != INSTANCE_STATE_REFUSED && !is_unstarted(i)))
        return false;
    struct job_run grant = grant_of(t, i);
    bool may_have_requested = i->state == INSTANCE_STATE_STOPPED || i->grant_retry_us;

    return is_granted_here(c, &grant) ||
           (is_unstarted(i) && may_have_requested && may_be_granted(locals, t, i));
}

bool local_job_must_fail(const struct turn *t, const struct local_instance *i)
{
    return i->run_retried && t->wall_us >= i->scheduled_run_ms * KITH_MS + JOB_RUN_HOST_BACKOFF;
}

bool local_job_is_withdrawn(const struct context *c, const struct turn *t,
                            const struct local_instance *i)
{
    if (i->phase != PHASE_IDLE || i->state != INSTANCE_STATE_PENDING || local_own_placement(c, i))
        return false;
    struct job_run grant = grant_of(t, i);

    return !is_granted_here(c, &grant);
}

bool local_job_is_in_history(const struct local_instances *locals, const struct turn *t,
                             const struct local_instance *i)
{
    uint32_t later_runs = 0;
    struct local_instance *other;

    if (!i->done)
        return false;
    int64_t rank = job_runs_rank(t->state, i->spec, i->scheduled_run_ms);

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        later_runs += other->done && ulid_equal(&other->service, &i->service) &&
                      job_runs_rank(t->state, i->spec, other->scheduled_run_ms) > rank;
    }
    return later_runs < LOCAL_JOB_HISTORY_MAX;
}
