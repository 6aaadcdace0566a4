#include "core/control/requests/jobs.h"

#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/placement/job_runs.h"
#include "core/control/requests/explain.h"
#include "core/control/requests/text_reply.h"
#include "lib/calendar/civil.h"

#include <stdlib.h>

static struct job_info describe_job(struct context *c, struct turn *t, const struct service *s)
{
    return (struct job_info){.service = s->row.name,
                             .job = startable_spec(&c->catalog, s)->job,
                             .desired = s->row.desired,
                             .next_ms = job_runs_next_ms(c, t, s)};
}

static void add_run(const struct context *c, const struct instance *i, struct arena *mem,
                    struct job_info *ret)
{
    const struct instance_row *reported = instance_decode(i, mem);
    const struct ulid *node = instance_node(i);

    ret->id = *instance_id(i);
    ret->node = *node;
    ret->node_name = node_name(&c->catalog, node);
    ret->scheduled_ms = reported->scheduled_ms;
    ret->started_ms = reported->started_ms;
    ret->ended_ms = reported->ended_ms;
    ret->state = reported->state;
    ret->exit_status = reported->exit_status;
    ret->reason = reported->reason;
    ret->lost = !reported->done && instance_state_has_process(reported->state) &&
                !node_is_alive(&c->catalog, node) && !node_is_restarting(&c->catalog, node);
}

/* False for an instance that was placed on a host but never started there, unless it is still pending. */
static bool is_actual_run(const struct instance *i)
{
    struct arena mem = {0};
    const struct instance_row *reported = instance_decode(i, &mem);
    bool result = reported->scheduled_ms &&
                  (reported->started_ms || reported->state == INSTANCE_STATE_PENDING);

    arena_deinit(&mem);
    return result;
}

struct ranked_run {
    int64_t rank;
    struct job_info info;
};

static int compare_newest_first(const void *a, const void *b)
{
    const struct ranked_run *x = a, *y = b;

    if (x->rank != y->rank)
        return x->rank > y->rank ? -1 : 1;
    return -ulid_compare(&x->info.node, &y->info.node);
}

/* Lists a job's runs, newest first. A job without runs yields one entry with a zero id. */
static uint32_t list_runs(struct context *c, struct turn *t, const struct service *s,
                          struct arena *mem, struct job_info **ret)
{
    struct job_info base = describe_job(c, t, s);
    struct job_info *items = arena_array(mem, s->instances.count + 1, sizeof(*items));
    struct ranked_run *runs = arena_array(mem, s->instances.count + 1, sizeof(*runs));
    struct instance *i;
    uint32_t n = 0;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!is_actual_run(i))
            continue;
        struct ranked_run *run = &runs[n++];

        run->info = base;
        add_run(c, i, mem, &run->info);
        run->rank = job_runs_rank(t->state, startable_spec(&c->catalog, s), run->info.scheduled_ms);
    }
    qsort(runs, n, sizeof(*runs), compare_newest_first);
    for (uint32_t k = 0; k < n; k++)
        items[k] = runs[k].info;
    if (!n)
        items[n++] = base;
    *ret = items;
    return n;
}

struct job_metrics jobs_collect_metrics(struct context *c, struct turn *t, const struct service *s)
{
    struct arena mem = {0};
    struct job_info *runs;
    uint32_t n = list_runs(c, t, s, &mem, &runs);
    struct job_metrics ret = {.service = s->row.name, .next_ms = runs[0].next_ms};

    for (const struct job_info *run = runs; run < runs + n && !ulid_is_zero(&run->id); run++) {
        bool ended = run->lost || run->ended_ms;
        bool succeeded = !run->lost && run->ended_ms && run->exit_status == 0;

        ret.active += !ended;
        if (succeeded && !ret.succeeded_ms)
            ret.succeeded_ms = run->ended_ms;
        if (!ended || ret.finished)
            continue;
        ret.finished = true;
        ret.failed = !succeeded;
        if (run->started_ms && run->ended_ms > run->started_ms)
            ret.duration_ms = (uint64_t)(run->ended_ms - run->started_ms);
    }
    arena_deinit(&mem);
    return ret;
}

/* ---- kith why ---- */

static const char *format_time(int64_t ms, struct arena *mem)
{
    struct buf out = {0};

    civil_print(&out, ms);
    const char *ret = arena_str(mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static void explain_run(struct text_reply *l, const struct job_info *run, struct arena *mem)
{
    const char *at = format_time(run->scheduled_ms, mem);

    if (run->lost)
        text_reply_add(l, "its last run, of %s, was lost with its host, " BYTES_FMT, at,
                       BYTES_ARG(run->node_name));
    else if (run->ended_ms)
        text_reply_add(l, "its last run, of %s on " BYTES_FMT ", %s: " BYTES_FMT, at,
                       BYTES_ARG(run->node_name), run->exit_status == 0 ? "succeeded" : "failed",
                       BYTES_ARG(run->reason));
    else
        text_reply_add(l, "its run of %s on " BYTES_FMT " has not finished: " BYTES_FMT, at,
                       BYTES_ARG(run->node_name), BYTES_ARG(run->reason));
}

/* Explains why no run is scheduled. For a cron job, the cause is an unknown time zone. */
static void explain_unscheduled(struct text_reply *l, struct context *c, struct turn *t,
                                const struct job_info *job)
{
    struct bytes zone = job->job.zone;
    const struct tz *tz;

    switch (tz_cache_get(&c->time_zones, t, zone, &tz)) {
    case TZ_CACHE_NOT_FOUND:
        text_reply_add(l,
                       "no run is scheduled: this host has no time zone " BYTES_FMT
                       " (install tzdata, and use a name such as Europe/Berlin)",
                       BYTES_ARG(zone));
        break;
    case TZ_CACHE_PENDING:
        text_reply_add(l,
                       "its next run is not known yet: the time zone " BYTES_FMT " is being loaded",
                       BYTES_ARG(zone));
        break;
    case TZ_CACHE_FOUND:
        text_reply_add(l, "no run is scheduled: `kith run " BYTES_FMT "` runs it",
                       BYTES_ARG(job->service));
        break;
    }
}

void jobs_explain(struct text_reply *l, struct context *c, struct turn *t, const struct service *s)
{
    struct arena mem = {0};
    struct job_info *runs;
    struct slot first = slot_ordinal(0);
    struct ulid data_host;

    (void)list_runs(c, t, s, &mem, &runs);
    if (ulid_is_zero(&runs[0].id))
        text_reply_add(l, "it has not run yet");
    else
        explain_run(l, &runs[0], &mem);
    if (job_runs_is_waiting_for_data(&c->catalog, s, &data_host))
        text_reply_add(l,
                       "no run can start: its data is on " BYTES_FMT
                       ", which is down. %s`kith instance move " BYTES_FMT
                       " --empty` continues without the data",
                       BYTES_ARG(node_display_name(&c->catalog, &data_host)),
                       explain_lost_data(&c->catalog, s, &first, &mem), BYTES_ARG(s->row.name));
    else if (s->row.desired != DESIRED_RUNNING)
        text_reply_add(l, "no run starts while it is stopped");
    else if (runs[0].next_ms)
        text_reply_add(l, "its next run is at %s", format_time(runs[0].next_ms, &mem));
    else
        explain_unscheduled(l, c, t, &runs[0]);
    arena_deinit(&mem);
}

/* ---- lists ---- */

static struct job_list list_all(struct context *c, struct turn *t, struct arena *mem)
{
    struct job_info *items, *runs;
    struct job_list ret = {0};
    const struct content *n;
    size_t count = 0;

    NAMES_FOREACH(n, &c->catalog)
    count++;
    items = arena_array(mem, count, sizeof(*items));
    NAMES_FOREACH(n, &c->catalog)
    {
        const struct service *s = catalog_find_current(&c->catalog, content_key(n));

        if (s && s->is_job && ret.jobs_n < JOB_LIST_JOBS_MAX_ITEMS &&
            list_runs(c, t, s, mem, &runs))
            items[ret.jobs_n++] = runs[0];
    }
    ret.jobs = items;
    return ret;
}

/* If `name` is not a job, fails the request and returns NULL. */
static struct service *find_job(struct context *c, struct turn *t, const struct incoming *in,
                                struct bytes name)
{
    struct service *s = catalog_find(&c->catalog, name);

    if (!s)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT, BYTES_ARG(name));
    else if (!s->is_job)
        turn_fail(
            t, in, FAIL_CODE_REJECTED,
            BYTES_FMT
            " is not a job (`job: manual` in its file makes it one); `kith run SERVICE -- COMMAND` runs a one-off command for a service",
            BYTES_ARG(name));
    return s && s->is_job ? s : NULL;
}

void handle_get_jobs(struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_jobs request;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;
    struct job_info *runs;
    struct job_list response = {0};

    if (get_jobs_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (!request.service.len) {
        response = list_all(c, t, &mem);
        job_list_encode(&out, &response);
        reply_send(t, in, WIRE_JOB_LIST, &out);
    } else {
        const struct service *s = find_job(c, t, in, request.service);

        if (s) {
            response.jobs_n = list_runs(c, t, s, &mem, &runs);
            response.jobs = runs;
            job_list_encode(&out, &response);
            reply_send(t, in, WIRE_JOB_LIST, &out);
        }
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void start_manual_run(struct scheduler *scheduler, struct context *c, struct turn *t,
                             const struct incoming *in, struct service *s)
{
    struct job_started response = {.service = s->row.name};
    struct buf out = {0};

    if (!service_is_active(&c->catalog, s)) {
        turn_fail(t, in, FAIL_CODE_REJECTED, BYTES_FMT " is stopped: `kith start` it first",
                  BYTES_ARG(s->row.name));
        return;
    }
    const char *why = job_runs_start(scheduler, c, t, s, &response.id);

    if (why) {
        turn_fail(t, in, FAIL_CODE_BUSY, "%s", why);
        return;
    }
    job_started_encode(&out, &response);
    turn_reply(t, in, WIRE_JOB_STARTED, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

void jobs_run(struct scheduler *scheduler, struct context *c, struct turn *t,
              const struct incoming *in)
{
    struct run_job request;
    struct arena mem = {0};
    struct wire_error err;

    if (run_job_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else {
        struct service *s = find_job(c, t, in, request.service);

        if (s)
            start_manual_run(scheduler, c, t, in, s);
    }
    arena_deinit(&mem);
}
