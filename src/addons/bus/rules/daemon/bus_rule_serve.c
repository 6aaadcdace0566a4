/*
 * The service BUS_RULE_HELPER, which runs the rules. It watches the bucket of rule files, so rules can change while it
 * runs. Messages arrive on one connection, in stream order. Results leave on another, which blocks on disk writes.
 *
 * A rule with pending calls pulls no more messages until they are finished; other rules continue.
 *
 * When its server is lost, the service restarts at the next server from the last checkpoints, as it would on another
 * host. Some messages are then processed again, and give the same results with the same ids.
 */
#include "addons/bus/rpc/daemon/bus_caller.h"
#include "addons/bus/rules/daemon/bus_rule.h"
#include "lib/base/mem.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#define BATCH            256
#define PULL_WAIT_MS     3000 /* A lost consumer is detected when its pull expires. */
#define PULL_WAIT_MIN_MS 500
/* Under continuous load, input is assumed to stay unread for at most this long. */
#define READ_LAG_MAX_US  (20 * KITH_SEC)
#define LOAD_RETRY_US    (10 * KITH_SEC) /* For a rule whose state cannot be loaded. */
#define SAVE_INTERVAL_US KITH_SEC
#define SAVE_SHARE       20 /* A rule spends at most 1/20 of the time on checkpoints. */

struct rule_service {
    struct rule_input in;
    struct bus_link out_link;
    struct rule_source files;
    struct rule_job *jobs;
    struct rule_out out;
};

static volatile sig_atomic_t stopping;

/* ---- starting and stopping rules ---- */

static void end_job(struct rule_service *s, const char *name)
{
    struct rule_job **at = &s->jobs, *job;

    while (*at && strcmp((*at)->name, name) != 0)
        at = &(*at)->next;
    job = *at;
    if (!job)
        return;
    *at = job->next;
    rule_out_flush(&s->out); /* Pending results point to the job. */
    rule_run_free(job->run);
    rule_calls_deinit(&job->calls);
    arena_deinit(&job->mem);
    mem_free(job);
}

static void open_job(struct rule_service *s, struct rule_job *job)
{
    /* By default, a keyed state is built from all messages. */
    int64_t from_ms = job->since_ms || job->rule.mode == RULE_STATE ? job->since_ms : job->file_ms;

    rule_run_free(job->run);
    job->run = rule_run_new(&job->rule, job->spec->from_n, clock_wall_us() / KITH_MS,
                            rule_out_on_result, job);
    for (uint32_t i = 0; i < job->spec->from_n; i++)
        job->sources[i] = (struct rule_source){.subject = arena_str(&job->mem, job->spec->from[i]),
                                               .from_ms = from_ms,
                                               .last_contact_ms = clock_wall_us() / KITH_MS};
    bus_reset_deadline(&s->out_link);
    job->sources_n = rule_job_load(&s->out_link, job) ? 0 : job->spec->from_n;
    job->retry_us = clock_now_us() + LOAD_RETRY_US;
    kith_progress(job->sources_n ? "%s: runs" : "%s: does not run yet", job->name);
}

static void begin_job(struct rule_service *s, const char *name, const struct nats_frame *f,
                      const struct nats_delivery *d)
{
    struct rule_job *job = mem_alloc(sizeof(*job));
    struct bytes text = arena_bytes(&job->mem, f->payload);
    const struct rule_spec *specs;
    struct spec_errors errors;
    struct rule_error error;
    uint64_t since = 0;
    size_t n;

    snprintf(job->name, sizeof(job->name), "%s", name);
    job->revision = d->seq;
    job->file_ms = d->at_ms;
    nats_number_read(&since, nats_frame_header(nats_frame_lines(f->headers), BUS_RULE_SINCE));
    job->since_ms = (int64_t)since;
    spec_errors_init(&errors, job->name, text, &job->mem);
    if (rule_file_read(&specs, &n, text, &job->mem, &errors) || n != 1 ||
        rule_compile(&job->rule, &specs->text, &job->mem, &error)) {
        kith_progress("%s: its file has errors, or is for a newer version: it does not run", name);
        arena_deinit(&job->mem);
        mem_free(job);
        return;
    }
    job->spec = specs;
    job->out = &s->out;
    job->next = s->jobs;
    s->jobs = job;
    open_job(s, job);
}

static void on_rule_file(struct rule_service *s, const struct nats_frame *f,
                         const struct nats_delivery *d)
{
    size_t before = strlen("$KV." BUS_RULES ".");
    struct bytes headers = nats_frame_lines(f->headers);
    char name[64];

    snprintf(name, sizeof(name), "%.*s", (int)(f->subject.len - before),
             (const char *)f->subject.data + before);
    s->files.position = (struct rule_position){d->seq, d->at_ms};
    end_job(s, name);
    if (nats_frame_header(headers, "KV-Operation").len)
        kith_progress("%s: was removed", name);
    else
        begin_job(s, name, f, d);
}

/* ---- messages ---- */

/* Event time advances only once a source is known to be idle, which an expired pull shows. So pulls should expire
 * within idle_ms. */
static int64_t pull_wait_ms(const struct rule_job *job)
{
    int64_t half = job->rule.text.idle_ms / 2;

    if (job->rule.mode == RULE_EACH || job->rule.mode == RULE_STATE || half > PULL_WAIT_MS)
        return PULL_WAIT_MS;
    return half < PULL_WAIT_MIN_MS ? PULL_WAIT_MIN_MS : half;
}

/* Returns the time up to which all sources are known to be read. */
static int64_t read_up_to_ms(const struct rule_job *job)
{
    int64_t ret = INT64_MAX;

    for (uint32_t i = 0; i < job->sources_n; i++)
        ret = job->sources[i].last_contact_ms < ret ? job->sources[i].last_contact_ms : ret;
    return ret;
}

/* A stateless result inherits its message's hop count. Other results get the highest count seen. */
static void count_hops(struct rule_job *job, struct bytes headers)
{
    uint64_t hops = 0;

    if (headers.len)
        nats_number_read(&hops, nats_frame_header(headers, BUS_RULE_HOPS));
    if (hops > job->hops || job->rule.mode == RULE_EACH)
        job->hops = hops;
}

/* During a shutdown, a rule with calls only finishes those that are pending. */
static bool is_draining(const struct rule_job *job)
{
    return stopping && job->rule.text.call.len;
}

static void run_message(struct rule_job *job, uint32_t i, const struct nats_frame *f,
                        const struct nats_delivery *d)
{
    struct rule_source *source = &job->sources[i];
    struct rule_message m = {i, d->seq, d->at_ms, f->subject, f->payload};

    if (is_draining(job) || rule_position_covers(source->position, d))
        return;
    count_hops(job, nats_frame_lines(f->headers));
    job->replaying = rule_position_covers(source->published, d);
    rule_run_feed(job->run, &m, read_up_to_ms(job));
    job->replaying = false;
    source->position = (struct rule_position){d->seq, d->at_ms};
    job->changed = true;
}

static bool dispatch_to_job(struct rule_job *job, const struct nats_frame *f, uint64_t token)
{
    struct nats_delivery d;

    for (uint32_t i = 0; i < job->sources_n; i++) {
        if (token && rule_source_on_status(&job->sources[i], token, f))
            return true;
        if (!token && rule_source_on_message(&job->sources[i], f, &d)) {
            run_message(job, i, f, &d);
            return true;
        }
    }
    return token && rule_calls_on_response(&job->calls, token, f);
}

static void dispatch_frame(struct rule_service *s, const struct nats_frame *f)
{
    struct nats_delivery d;
    uint64_t token;

    if (caller_is_heartbeat(s->in.link.nats, f, &token)) {
        for (struct rule_job *job = s->jobs;
             job && !rule_calls_on_heartbeat(&job->calls, token, f);)
            job = job->next;
        return;
    }
    if (!nats_parse_token(s->in.link.nats, f, &token))
        token = 0;
    if (token && rule_source_on_status(&s->files, token, f))
        return;
    if (!token && rule_source_on_message(&s->files, f, &d)) {
        if (!rule_position_covers(s->files.position, &d))
            on_rule_file(s, f, &d);
        return;
    }
    for (struct rule_job *job = s->jobs; job && !dispatch_to_job(job, f, token);)
        job = job->next;
}

/* ---- periodic work ---- */

static kith_time save_due_us(const struct rule_job *job)
{
    kith_time pause_us = job->save_duration_us * SAVE_SHARE;

    if (!job->changed || rule_calls_has_pending(&job->calls))
        return KITH_NEVER;
    return job->last_save_us + (pause_us > SAVE_INTERVAL_US ? pause_us : SAVE_INTERVAL_US);
}

static void tick_job(struct rule_job *job)
{
    int64_t known_ms = read_up_to_ms(job);

    if (rule_run_deadline(job->run, known_ms) <= known_ms + 1) {
        rule_run_tick(job->run, known_ms + 1);
        job->changed = true;
    }
}

/* A rule with calls pulls only as many messages as it can have in flight, so that little is unsaved while it waits. */
static kith_time pull_sources(struct rule_service *s, struct rule_job *job)
{
    size_t batch = job->rule.text.call.len ? BUS_BATCH_MAX : BATCH;
    kith_time next_us = KITH_NEVER;

    for (uint32_t i = 0; i < job->sources_n; i++)
        next_us = kith_time_min(next_us, rule_source_pull(&job->sources[i], &s->in, &s->out_link,
                                                          batch, pull_wait_ms(job)));
    return next_us;
}

/* Saves the metrics once a second while calls are pending. Faster calls cause no write. */
static void save_metrics_if_due(struct rule_service *s, struct rule_job *job)
{
    bool due = job->next_metrics_us && clock_now_us() >= job->next_metrics_us;

    if (due || !job->next_metrics_us)
        job->next_metrics_us = clock_now_us() + SAVE_INTERVAL_US;
    if (due)
        rule_job_save_metrics(&s->out_link, job);
}

/* Lowers *next_us to the job's next deadline. */
static int advance_job(struct rule_service *s, struct rule_job *job, kith_time *next_us)
{
    if (!job->sources_n && clock_now_us() >= job->retry_us)
        open_job(s, job);
    if (!job->sources_n)
        return KITH_DONE;
    *next_us = kith_time_min(*next_us, rule_calls_advance(&job->calls, &s->out, &s->in));
    if (!rule_calls_has_pending(&job->calls) && !is_draining(job)) {
        job->next_metrics_us = 0;
        *next_us = kith_time_min(*next_us, pull_sources(s, job));
        tick_job(job);
        *next_us = kith_time_min(*next_us, rule_calls_advance(&job->calls, &s->out, &s->in));
    }
    rule_out_flush(&s->out);
    if (s->out.failed || (clock_now_us() >= save_due_us(job) && rule_job_save(&s->out_link, job)))
        return KITH_FAILED;
    *next_us = kith_time_min(*next_us, save_due_us(job));
    if (rule_calls_has_pending(&job->calls))
        save_metrics_if_due(s, job);
    return KITH_DONE;
}

/* Sets *ret_us to the next deadline. */
static int advance_all(struct rule_service *s, kith_time *ret_us)
{
    int status = KITH_DONE;

    *ret_us = kith_time_min(clock_now_us() + KITH_SEC,
                            rule_source_pull(&s->files, &s->in, &s->out_link, BATCH, PULL_WAIT_MS));
    for (struct rule_job *job = s->jobs; job && status == KITH_DONE; job = job->next)
        status = advance_job(s, job, ret_us);
    return status;
}

static void on_sigterm(int signal)
{
    (void)signal;
    stopping = 1;
}

static bool has_pending_calls(const struct rule_service *s)
{
    for (const struct rule_job *job = s->jobs; job; job = job->next) {
        if (rule_calls_has_pending(&job->calls))
            return true;
    }
    return false;
}

/* Checkpoints all rules, so that no message is processed twice after a planned stop of any length. */
static int save_all(struct rule_service *s)
{
    rule_out_flush(&s->out);
    int status = s->out.failed ? KITH_FAILED : KITH_DONE;

    for (struct rule_job *job = s->jobs; job && status == KITH_DONE; job = job->next) {
        if (save_due_us(job) != KITH_NEVER)
            status = rule_job_save(&s->out_link, job);
    }
    return status;
}

static int run_loop(struct rule_service *s)
{
    struct nats *in = s->in.link.nats;
    kith_time next_us = 0;
    struct nats_frame f;

    caller_watch_heartbeats(in);
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_sigterm}, NULL);
    for (size_t n = 0; !stopping || has_pending_calls(s); n++) {
        int r = nats_next(in, &f, /* until_us= */ 0);

        if (r == NATS_TIMEOUT)
            r = nats_keepalive(in);
        if (r == NATS_LOST) {
            bus_report_error(&s->in.link, r);
            save_all(s); /* Through another server, so that no work is repeated. */
            return KITH_FAILED;
        }
        if (r == 0)
            dispatch_frame(s, &f);
        if (r == 0 && n % BATCH)
            continue;
        if (r == NATS_TIMEOUT || s->in.read_us < clock_now_us() - READ_LAG_MAX_US)
            s->in.read_us = r == NATS_TIMEOUT ? clock_now_us() : clock_now_us() - READ_LAG_MAX_US;
        if (advance_all(s, &next_us))
            return KITH_FAILED;
        if (r == NATS_TIMEOUT)
            nats_wait(&in, 1, next_us);
    }
    return save_all(s);
}

static int open_and_serve(struct connection *conn, unsigned attempt)
{
    static struct rule_service s; /* too large for the stack */

    if (stopping)
        return KITH_DONE;
    memset(&s, 0, sizeof(s));
    int status = bus_open_roaming(&s.out_link, conn, attempt);

    s.out.b = &s.out_link;
    s.files.subject = "$KV." BUS_RULES ".*";
    if (status == KITH_DONE)
        status = bus_rule_create_buckets(&s.out_link);
    if (status == KITH_DONE)
        status = bus_open_roaming(&s.in.link, conn, s.out_link.attempt);
    if (status == KITH_DONE)
        status = run_loop(&s);
    s.out.n = 0; /* Unpublished results are computed again. */
    while (s.jobs)
        end_job(&s, s.jobs->name);
    rule_book_deinit(&s.in.book);
    json_decref(s.out.seen);
    arena_deinit(&s.out.mem);
    bus_close(&s.in.link);
    bus_close(&s.out_link);
    return status;
}

int bus_rule_serve(struct connection *conn)
{
    return bus_run_with_failover(conn, open_and_serve);
}
