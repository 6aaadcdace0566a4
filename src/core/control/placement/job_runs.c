#include "core/control/placement/job_runs.h"

#include "core/control/common/context.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/job_queue.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/run_grants.h"
#include "core/control/services/schedule.h"
#include "core/state/cluster_time.h"
#include "core/state/journal.h"
#include "lib/base/hlc.h"
#include "lib/base/plant.h"

/* A snapshot of one job's state. */
struct job {
    struct service *service;
    const struct job_spec *spec;
    struct slot slot;
    const struct placement *placement; /* NULL if never placed */
    struct job_row grants; /* which host may start which run; its lists are allocated in `mem` */
    struct arena mem;
    int64_t now_ms;
    int64_t next_ms; /* scheduled time after the run being placed; 0 if none or unknown */
};

static void load_job(struct job *j, const struct context *c, const struct turn *t,
                     struct service *s)
{
    *j = (struct job){.service = s,
                      .spec = &startable_spec(&c->catalog, s)->job,
                      .slot = slot_ordinal(0),
                      .now_ms = cluster_time_now(t->state) / KITH_MS};
    j->placement = catalog_placement(s, &j->slot);
    j->grants = run_grants_read(t->state, &s->id, &j->mem);
    run_grants_correct_floor(&j->grants, j->now_ms);
}

/* The time of a `once` job's run only identifies its version. */
static bool is_postdated(const struct state *state, const struct service_spec *spec, int64_t run_ms)
{
    return spec && spec->job.kind != JOB_KIND_ONCE && cluster_time_is_future(state, run_ms);
}

bool job_runs_is_premature(const struct state *state, const struct service_spec *spec,
                           int64_t run_ms)
{
    return is_postdated(state, spec, run_ms) && cluster_time_is_confirmed(state);
}

int64_t job_runs_rank(const struct state *state, const struct service_spec *spec, int64_t run_ms)
{
    return run_ms > 0 && is_postdated(state, spec, run_ms) ? run_ms - INT64_MAX : run_ms;
}

static void schedule_check(struct scheduler *scheduler, const struct turn *t, kith_time in_us)
{
    scheduler->job_check_us = kith_time_min(
        scheduler->job_check_us, t->now_us + kith_time_min(in_us, JOB_RUN_POLL_INTERVAL));
}

/* ---- the job's slot ---- */

/* Empties the slot, and marks all runs scheduled up to `until_ms` as handled. */
static void withdraw_run(struct context *c, struct turn *t, struct job *j, int64_t until_ms,
                         const char *why)
{
    struct bytes reason = bytes_str(why);
    struct placement_row row = {.reasons = &reason, .reasons_n = 1, .scheduled_ms = until_ms};

    (void)scheduler_write_placement(c, t, j->service, &j->slot, &row);
}

/* Records in the placement that the run waits for capacity, for other coordinators to see. */
static void publish_waiting(struct context *c, struct turn *t, struct job *j, int64_t run_ms)
{
    const struct placement_row *current = j->placement ? &j->placement->row : NULL;
    struct bytes reason = bytes_str("no host has room for its run");
    struct placement_row row = {.reasons = &reason,
                                .reasons_n = 1,
                                .scheduled_ms = current ? current->scheduled_ms : 0,
                                .pending_run_ms = run_ms,
                                .next_ms = j->next_ms};

    if (!current || (ulid_is_zero(&current->node) && current->pending_run_ms != run_ms))
        (void)scheduler_write_placement(c, t, j->service, &j->slot, &row);
}

/* Places the run on the best host. Returns false if none fits or the write fails. */
static bool place_run(struct scheduler *scheduler, struct context *c, struct turn *t, struct job *j,
                      const struct ulid *run, int64_t run_ms, const char *why)
{
    struct slot_eval v = {.service = j->service, .slot = j->slot, .previous = j->placement};
    struct ranking ranking = {.mem = &j->mem};
    struct bytes reason = bytes_str(why);
    uint32_t fitting;

    struct queued_run own = {.service = j->service->id,
                             .priority = startable_spec(&c->catalog, j->service)->priority,
                             .next_ms = j->next_ms,
                             .since_ms = run_ms};

    ranking_select_service(&ranking, &c->catalog, j->service);
    job_queue_reserve_ahead(scheduler, c, t, &own, &ranking);
    ranking_select_service(&ranking, &c->catalog, j->service);
    if (j->placement) /* release the reservation on the host that did not start it */
        ranking_release(&ranking, &j->placement->row.node, startable_spec(&c->catalog, j->service));
    const struct ranked_host *h = host_select_best(scheduler, c, t, &v, &ranking, &fitting);

    if (!h) {
        if (j->spec->kind != JOB_KIND_MANUAL)
            publish_waiting(c, t, j, run_ms);
        schedule_check(scheduler, t, SCHEDULER_RETRY);
        return false;
    }
    struct placement_row row = {.node = h->node,
                                .instance = *run,
                                .reasons = &reason,
                                .reasons_n = 1,
                                .scheduled_ms = run_ms};

    bool done = scheduler_write_placement(c, t, j->service, &j->slot, &row);

    c->counters.placements_written += done;
    return done;
}

/* ---- missed runs ---- */

/* When the run became able to start: its scheduled time or, if it was queued, the end of the previous run. */
static int64_t ready_ms(const struct job *j, const struct turn *t, int64_t run_ms)
{
    int64_t free_ms =
        j->placement ? j->now_ms - slot_eval_placement_age(t, j->placement) / KITH_MS : 0;

    return j->spec->overlap == OVERLAP_QUEUE && free_ms > run_ms ? free_ms : run_ms;
}

static bool is_late(const struct job *j, int64_t run_ms)
{
    return j->now_ms > run_ms + JOB_RUN_LATE_AFTER / KITH_MS;
}

static bool is_missed(const struct job *j, int64_t run_ms)
{
    return j->spec->missed == MISSED_RUN_POLICY_SKIP && is_late(j, run_ms);
}

static void journal_missed_run(const struct turn *t, const struct job *j)
{
    journal_add(t->journal, j->now_ms, "job-missed", j->service->row.name,
                "no host could start it in time%s",
                j->spec->missed == MISSED_RUN_POLICY_SKIP ? "" : ": it runs now");
}

/* ---- a run that was placed ---- */

enum run_progress {
    RUN_IN_PROGRESS, /* or about to start */
    RUN_OVER,
    RUN_NEEDS_HOST, /* its host will not start it */
};

/* The run may go to another host, or to the same one after JOB_RUN_HOST_BACKOFF. */
static enum run_progress handle_refusal(struct scheduler *scheduler, const struct turn *t,
                                        const struct placement *p)
{
    host_backoff_start(&scheduler->host_backoffs, p, JOB_RUN_HOST_BACKOFF, t->now_us);
    return RUN_NEEDS_HOST;
}

/* Checks a run that has not been granted to any host yet. */
static enum run_progress check_ungranted_run(struct scheduler *scheduler, struct context *c,
                                             struct turn *t, struct job *j)
{
    const struct placement *p = j->placement;
    const struct instance *i = catalog_placed_instance(&c->catalog, p);

    if (p->row.scheduled_ms <= j->grants.floor_ms ||
        job_runs_is_premature(t->state, startable_spec(&c->catalog, j->service),
                              p->row.scheduled_ms))
        return RUN_OVER;
    if (is_missed(j, ready_ms(j, t, p->row.scheduled_ms))) {
        journal_missed_run(t, j);
        return RUN_OVER;
    }
    schedule_check(scheduler, t, JOB_RUN_POLL_INTERVAL);
    if (!node_is_alive(&c->catalog, &p->row.node))
        return RUN_NEEDS_HOST;
    kith_time wait_us = slot_eval_report_wait(scheduler, slot_eval_placement_age(t, p), t->now_us);

    if (i ? i->state == INSTANCE_STATE_REFUSED : wait_us == 0)
        return handle_refusal(scheduler, t, p);
    if (!i)
        schedule_check(scheduler, t, wait_us);
    return RUN_IN_PROGRESS;
}

/* The run may still be executing on an unreachable host. */
static enum run_progress check_lost_host(struct scheduler *scheduler, const struct context *c,
                                         const struct turn *t, const struct ulid *node)
{
    const struct lost_host *lost = lost_hosts_find(&scheduler->lost_hosts, node);
    const struct member *m = members_get(c->catalog.members, node);
    kith_time until_us = lost ? lost->lost_us + JOB_RUN_LOST_TIMEOUT : t->now_us;

    if (!m || m->state == MEMBER_STATE_LEFT || t->now_us >= until_us)
        return RUN_OVER;
    schedule_check(scheduler, t, until_us - t->now_us);
    return RUN_IN_PROGRESS;
}

/* The host withdrew the run before the grant arrived, and will start it when the placement names that host again. */
static bool awaits_placement(const struct instance *i)
{
    struct arena mem = {0};
    bool awaits = i && i->state == INSTANCE_STATE_STOPPED && !i->done &&
                  !instance_decode(i, &mem)->started_ms && !PLANTED(PLANT_UNSTARTED_RUN_OVER);

    arena_deinit(&mem);
    return awaits;
}

static void place_on_granted_host(struct context *c, struct turn *t, struct job *j,
                                  const struct job_run *run)
{
    struct bytes reason = bytes_str("it was granted the run");
    struct placement_row row = {.node = run->node,
                                .instance = run->id,
                                .reasons = &reason,
                                .reasons_n = 1,
                                .scheduled_ms = run->scheduled_ms};

    (void)scheduler_write_placement(c, t, j->service, &j->slot, &row);
}

/* Checks a granted run, which run->node has started or will start. */
static enum run_progress check_granted_run(struct scheduler *scheduler, struct context *c,
                                           struct turn *t, struct job *j, const struct job_run *run)
{
    const struct instance *i = catalog_instance(&c->catalog, &run->node, &run->id);
    struct arena mem = {0};

    if (!node_is_alive(&c->catalog, &run->node))
        return i && i->done ? RUN_OVER : check_lost_host(scheduler, c, t, &run->node);
    if (!i) { /* the instance row is in transit, or was deleted long ago */
        schedule_check(scheduler, t, JOB_RUN_POLL_INTERVAL);
        return j->now_ms > run->scheduled_ms + JOB_RUN_LATE_AFTER / KITH_MS ? RUN_OVER
                                                                            : RUN_IN_PROGRESS;
    }
    if (i->state == INSTANCE_STATE_PENDING ||
        instance_state_has_process((enum instance_state)i->state) || awaits_placement(i))
        return RUN_IN_PROGRESS;
    bool never_started =
        i->state == INSTANCE_STATE_REFUSED && !instance_decode(i, &mem)->started_ms;

    arena_deinit(&mem);
    return never_started ? handle_refusal(scheduler, t, j->placement) : RUN_OVER;
}

static void journal_lost_run(struct context *c, struct turn *t, const struct job *j,
                             const struct job_run *run)
{
    const struct instance *i = run ? catalog_instance(&c->catalog, &run->node, &run->id) : NULL;

    if (run && awaits_placement(i))
        journal_add(t->journal, t->wall_us / KITH_MS, "job-lost", j->service->row.name,
                    "run %s was granted to " BYTES_FMT
                    ", which went away before it reported a start",
                    ulid_text(&run->id).s, BYTES_ARG(node_name(&c->catalog, &run->node)));
    else if (run && !(i && (i->done || i->state == INSTANCE_STATE_STOPPED)))
        journal_add(t->journal, t->wall_us / KITH_MS, "job-lost", j->service->row.name,
                    "the result of run %s on " BYTES_FMT " is unknown: it is not repeated",
                    ulid_text(&run->id).s, BYTES_ARG(node_name(&c->catalog, &run->node)));
}

static void track_placed_run(struct scheduler *scheduler, struct context *c, struct turn *t,
                             struct job *j)
{
    const struct placement *p = j->placement;
    const struct job_run *run = run_grants_find(&j->grants, &p->row.instance);
    struct ulid id = p->row.instance;
    kith_time age_us = slot_eval_placement_age(t, p);

    switch (run ? check_granted_run(scheduler, c, t, j, run)
                : check_ungranted_run(scheduler, c, t, j)) {
    case RUN_OVER:
        journal_lost_run(c, t, j, run);
        withdraw_run(c, t, j, j->spec->overlap == OVERLAP_QUEUE ? p->row.scheduled_ms : j->now_ms,
                     "the run has finished");
        break;
    case RUN_NEEDS_HOST:
        /* Delay the reassignment, or two coordinators with different views of the hosts would overwrite each other
         * in a tight loop. */
        if (age_us < SCHEDULER_RETRY)
            schedule_check(scheduler, t, SCHEDULER_RETRY - age_us);
        else
            (void)place_run(scheduler, c, t, j, &id, p->row.scheduled_ms,
                            "its host did not start it");
        break;
    case RUN_IN_PROGRESS:
        if (run && !ulid_equal(&run->node, &p->row.node))
            place_on_granted_host(c, t, j, run);
        break;
    }
}

/* ---- the next run ---- */

/* When the service last changed. Earlier scheduled times belong to a previous version. */
static int64_t changed_ms(const struct service *s)
{
    struct row row;

    content_read(s->contents[0], &row);
    return hlc_wall_us(row.version.minor) / KITH_MS;
}

/* Raises *last_ms to `ms`. Future times are ignored, because they come from a clock that was ahead. */
static void advance_watermark(int64_t *last_ms, int64_t ms, int64_t now_ms)
{
    if (ms > *last_ms && ms <= now_ms)
        *last_ms = ms;
}

/* Runs scheduled at or before the returned time must not start. */
static int64_t watermark_ms(const struct job *j)
{
    int64_t last_ms = 0;

    advance_watermark(&last_ms, changed_ms(j->service), j->now_ms);
    advance_watermark(&last_ms, j->placement ? j->placement->row.scheduled_ms : 0, j->now_ms);
    for (uint32_t k = 0; k < j->grants.runs_n; k++)
        advance_watermark(&last_ms, j->grants.runs[k].scheduled_ms, j->now_ms);
    return last_ms;
}

/* A `once` job has one run per version. Computes that run's id and time, and returns whether it is still due. */
static bool is_due_once(const struct job *j, struct ulid *ret, int64_t *ret_ms)
{
    *ret_ms = ulid_ms(&j->service->row.spec);
    *ret = run_grants_run_id(&j->service->id, *ret_ms);
    return j->spec->kind == JOB_KIND_ONCE && !run_grants_find(&j->grants, ret) &&
           *ret_ms > j->grants.floor_ms;
}

/* Places a `once` job's granted run on its host again, after an empty placement has overwritten the original.
 * Returns false if that is not needed. */
static bool resume_once_job(struct context *c, struct turn *t, struct job *j, const struct ulid *id)
{
    const struct job_run *run =
        j->spec->kind == JOB_KIND_ONCE ? run_grants_find(&j->grants, id) : NULL;

    if (!run || !node_is_alive(&c->catalog, &run->node) ||
        !awaits_placement(catalog_instance(&c->catalog, &run->node, id)))
        return false;
    place_on_granted_host(c, t, j, run);
    return true;
}

static void start_due_run(struct scheduler *scheduler, struct context *c, struct turn *t,
                          struct job *j)
{
    struct schedule schedule;
    const struct tz *tz;
    struct ulid run;
    int64_t run_ms;

    if (is_due_once(j, &run, &run_ms)) {
        (void)place_run(scheduler, c, t, j, &run, run_ms, "it was applied");
        return;
    }
    if (resume_once_job(c, t, j, &run) ||
        tz_cache_get(&c->time_zones, t, j->spec->zone, &tz) != TZ_CACHE_FOUND)
        return;
    schedule_compute(j->spec, tz, ulid_ms(&j->service->id), watermark_ms(j), j->now_ms, &schedule);
    if (schedule.next_ms != INT64_MAX) {
        j->next_ms = schedule.next_ms;
        schedule_check(scheduler, t, schedule.next_ms * KITH_MS - cluster_time_now(t->state));
    }
    run = run_grants_run_id(&j->service->id, schedule.due_ms);
    if (!schedule.due_ms || run_grants_find(&j->grants, &run))
        return;
    int64_t since_ms = ready_ms(j, t, schedule.due_ms);

    if (is_late(j, since_ms))
        journal_missed_run(t, j);
    if (is_missed(j, since_ms))
        withdraw_run(c, t, j, j->now_ms, "its scheduled time had passed");
    else
        (void)place_run(scheduler, c, t, j, &run, schedule.due_ms, "its scheduled time has come");
}

void job_runs_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t,
                        struct service *s)
{
    struct job j;

    load_job(&j, c, t, s);
    if (j.placement && !ulid_is_zero(&j.placement->row.node))
        track_placed_run(scheduler, c, t, &j);
    else if (!service_count_running(&c->catalog, s))
        start_due_run(scheduler, c, t, &j);
    else
        schedule_check(scheduler, t, JOB_RUN_POLL_INTERVAL);
    arena_deinit(&j.mem);
}

int64_t job_runs_next_ms(struct context *c, struct turn *t, const struct service *s)
{
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    struct schedule schedule = {.next_ms = INT64_MAX};
    const struct tz *tz;

    if (spec && service_is_active(&c->catalog, s) &&
        tz_cache_get(&c->time_zones, t, spec->job.zone, &tz) == TZ_CACHE_FOUND)
        schedule_compute(&spec->job, tz, ulid_ms(&s->id), /* after_ms= */ INT64_MAX,
                         cluster_time_now(t->state) / KITH_MS, &schedule);
    return schedule.next_ms == INT64_MAX ? 0 : schedule.next_ms;
}

bool job_runs_is_waiting_for_data(const struct catalog *c, const struct service *s,
                                  struct ulid *ret)
{
    const struct placement *p = service_first_placement(s);

    *ret = slot_data_locate(c, p).node;
    return p && p->row.pending_run_ms && startable_spec(c, s)->data == DATA_KIND_PERSISTENT &&
           !ulid_is_zero(ret) && !node_is_alive(c, ret);
}

/* The host has reported the run as finished, so the coordinator is about to withdraw it. */
static bool has_ended(const struct context *c, const struct job *j)
{
    const struct instance *i = catalog_placed_instance(&c->catalog, j->placement);

    return i && i->done;
}

const char *job_runs_start(struct scheduler *scheduler, struct context *c, struct turn *t,
                           struct service *s, struct ulid *ret)
{
    const char *why = NULL;
    struct job j;

    load_job(&j, c, t, s);
    int64_t last_ms = watermark_ms(&j), run_ms = j.now_ms > last_ms ? j.now_ms : last_ms + 1;

    *ret = run_grants_run_id(&s->id, run_ms);
    if ((j.placement && !ulid_is_zero(&j.placement->row.node) && !has_ended(c, &j)) ||
        service_count_running(&c->catalog, s))
        why = "a run is in progress: another one can start when it has finished";
    else if (!place_run(scheduler, c, t, &j, ret, run_ms, "a user requested the run"))
        why = "no host can run it now";
    arena_deinit(&j.mem);
    return why;
}
