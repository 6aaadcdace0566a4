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

#define BATCH          256
#define WAITS_MS       3000 /* A lost consumer is detected when its pull expires. */
#define WAITS_LEAST_MS 500
/* Under continuous load, input is assumed to stay unread for at most this long. */
#define BUSY_US    (20 * KITH_SEC)
#define AGAIN_US   (10 * KITH_SEC) /* For a rule whose state cannot be loaded. */
#define SAVE_US    KITH_SEC
#define SAVE_SHARE 20 /* A rule spends at most 1/20 of the time on checkpoints. */

struct serving {
    struct rule_line in;
    struct bus_link out_link;
    struct rule_source files;
    struct rule_job *jobs;
    struct rule_out out;
};

static volatile sig_atomic_t ends;

/* ---- starting and stopping rules ---- */

static void end_job(struct serving *s, const char *name)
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

static void open_job(struct serving *s, struct rule_job *job)
{
    /* By default, a keyed state is built from all messages. */
    int64_t from_ms = job->since_ms || job->rule.mode == RULE_STATE ? job->since_ms : job->file_ms;

    rule_run_free(job->run);
    job->run =
        rule_run_new(&job->rule, job->spec->from_n, clock_wall_us() / KITH_MS, rule_out_take, job);
    for (uint32_t i = 0; i < job->spec->from_n; i++)
        job->sources[i] = (struct rule_source){.subject = arena_str(&job->mem, job->spec->from[i]),
                                               .from_ms = from_ms,
                                               .known_ms = clock_wall_us() / KITH_MS};
    bus_renew(&s->out_link);
    job->sources_n = rule_job_load(&s->out_link, job) ? 0 : job->spec->from_n;
    job->again_us = clock_now_us() + AGAIN_US;
    kith_tell(job->sources_n ? "%s: runs" : "%s: does not run yet", job->name);
}

static void begin_job(struct serving *s, const char *name, const struct nats_frame *f,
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
        rule_prepare(&job->rule, &specs->text, &job->mem, &error)) {
        kith_tell("%s: its file has errors, or is for a newer version: it does not run", name);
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

static void take_file(struct serving *s, const struct nats_frame *f, const struct nats_delivery *d)
{
    size_t before = strlen("$KV." BUS_RULES ".");
    struct bytes headers = nats_frame_lines(f->headers);
    char name[64];

    snprintf(name, sizeof(name), "%.*s", (int)(f->subject.len - before),
             (const char *)f->subject.data + before);
    s->files.place = (struct rule_place){d->seq, d->at_ms};
    end_job(s, name);
    if (nats_frame_header(headers, "KV-Operation").len)
        kith_tell("%s: was removed", name);
    else
        begin_job(s, name, f, d);
}

/* ---- messages ---- */

/* Event time advances only once a source is known to be idle, which an expired pull shows. So pulls should expire
 * within idle_ms. */
static int64_t waits_ms_of(const struct rule_job *job)
{
    int64_t half = job->rule.text.idle_ms / 2;

    if (job->rule.mode == RULE_EACH || job->rule.mode == RULE_STATE || half > WAITS_MS)
        return WAITS_MS;
    return half < WAITS_LEAST_MS ? WAITS_LEAST_MS : half;
}

/* Returns the time up to which all sources are known to be read. */
static int64_t known_ms_of(const struct rule_job *job)
{
    int64_t ret = INT64_MAX;

    for (uint32_t i = 0; i < job->sources_n; i++)
        ret = job->sources[i].known_ms < ret ? job->sources[i].known_ms : ret;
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
static bool winds_up(const struct rule_job *job)
{
    return ends && job->rule.text.call.len;
}

static void run_message(struct rule_job *job, uint32_t i, const struct nats_frame *f,
                        const struct nats_delivery *d)
{
    struct rule_source *source = &job->sources[i];
    struct rule_message m = {i, d->seq, d->at_ms, f->subject, f->payload};

    if (winds_up(job) || rule_place_covers(source->place, d))
        return;
    count_hops(job, nats_frame_lines(f->headers));
    job->repeats = rule_place_covers(source->acted, d);
    rule_run_take(job->run, &m, known_ms_of(job));
    job->repeats = false;
    source->place = (struct rule_place){d->seq, d->at_ms};
    job->changed = true;
}

static bool take_for(struct rule_job *job, const struct nats_frame *f, uint64_t token)
{
    struct nats_delivery d;

    for (uint32_t i = 0; i < job->sources_n; i++) {
        if (token && rule_source_ends(&job->sources[i], token, f))
            return true;
        if (!token && rule_source_gave(&job->sources[i], f, &d)) {
            run_message(job, i, f, &d);
            return true;
        }
    }
    return token && rule_calls_answer(&job->calls, token, f);
}

static void take(struct serving *s, const struct nats_frame *f)
{
    struct nats_delivery d;
    uint64_t token;

    if (caller_is_sign(s->in.link.nats, f, &token)) {
        for (struct rule_job *job = s->jobs; job && !rule_calls_sign(&job->calls, token, f);)
            job = job->next;
        return;
    }
    if (!nats_token(s->in.link.nats, f, &token))
        token = 0;
    if (token && rule_source_ends(&s->files, token, f))
        return;
    if (!token && rule_source_gave(&s->files, f, &d)) {
        if (!rule_place_covers(s->files.place, &d))
            take_file(s, f, &d);
        return;
    }
    for (struct rule_job *job = s->jobs; job && !take_for(job, f, token);)
        job = job->next;
}

/* ---- periodic work ---- */

static kith_time save_due_us(const struct rule_job *job)
{
    kith_time pause_us = job->saving_us * SAVE_SHARE;

    if (!job->changed || rule_calls_wait(&job->calls))
        return KITH_NEVER;
    return job->saved_us + (pause_us > SAVE_US ? pause_us : SAVE_US);
}

static void tick(struct rule_job *job)
{
    int64_t known_ms = known_ms_of(job);

    if (rule_run_due(job->run, known_ms) <= known_ms + 1) {
        rule_run_tick(job->run, known_ms + 1);
        job->changed = true;
    }
}

/* A rule with calls pulls only as many messages as it can have in flight, so that little is unsaved while it waits. */
static kith_time ask_sources(struct serving *s, struct rule_job *job)
{
    size_t batch = job->rule.text.call.len ? BUS_TOGETHER : BATCH;
    kith_time next_us = KITH_NEVER;

    for (uint32_t i = 0; i < job->sources_n; i++)
        next_us = kith_time_min(next_us, rule_source_ask(&job->sources[i], &s->in, &s->out_link,
                                                         batch, waits_ms_of(job)));
    return next_us;
}

/* Saves the metrics once a second while calls are pending. Faster calls cause no write. */
static void show(struct serving *s, struct rule_job *job)
{
    bool due = job->show_us && clock_now_us() >= job->show_us;

    if (due || !job->show_us)
        job->show_us = clock_now_us() + SAVE_US;
    if (due)
        rule_job_show(&s->out_link, job);
}

/* Lowers *next_us to the job's next deadline. */
static int look_after(struct serving *s, struct rule_job *job, kith_time *next_us)
{
    if (!job->sources_n && clock_now_us() >= job->again_us)
        open_job(s, job);
    if (!job->sources_n)
        return KITH_DONE;
    *next_us = kith_time_min(*next_us, rule_calls_go_on(&job->calls, &s->out, &s->in));
    if (!rule_calls_wait(&job->calls) && !winds_up(job)) {
        job->show_us = 0;
        *next_us = kith_time_min(*next_us, ask_sources(s, job));
        tick(job);
        *next_us = kith_time_min(*next_us, rule_calls_go_on(&job->calls, &s->out, &s->in));
    }
    rule_out_flush(&s->out);
    if (s->out.failed || (clock_now_us() >= save_due_us(job) && rule_job_save(&s->out_link, job)))
        return KITH_FAILED;
    *next_us = kith_time_min(*next_us, save_due_us(job));
    if (rule_calls_wait(&job->calls))
        show(s, job);
    return KITH_DONE;
}

/* Sets *ret_us to the next deadline. */
static int look_after_all(struct serving *s, kith_time *ret_us)
{
    int status = KITH_DONE;

    *ret_us = kith_time_min(clock_now_us() + KITH_SEC,
                            rule_source_ask(&s->files, &s->in, &s->out_link, BATCH, WAITS_MS));
    for (struct rule_job *job = s->jobs; job && status == KITH_DONE; job = job->next)
        status = look_after(s, job, ret_us);
    return status;
}

static void end(int signal)
{
    (void)signal;
    ends = 1;
}

static bool any_waits(const struct serving *s)
{
    for (const struct rule_job *job = s->jobs; job; job = job->next) {
        if (rule_calls_wait(&job->calls))
            return true;
    }
    return false;
}

/* Checkpoints all rules, so that no message is processed twice after a planned stop of any length. */
static int save_all(struct serving *s)
{
    rule_out_flush(&s->out);
    int status = s->out.failed ? KITH_FAILED : KITH_DONE;

    for (struct rule_job *job = s->jobs; job && status == KITH_DONE; job = job->next) {
        if (save_due_us(job) != KITH_NEVER)
            status = rule_job_save(&s->out_link, job);
    }
    return status;
}

static int serve(struct serving *s)
{
    struct nats *in = s->in.link.nats;
    kith_time next_us = 0;
    struct nats_frame f;

    caller_hear_signs(in);
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = end}, NULL);
    for (size_t n = 0; !ends || any_waits(s); n++) {
        int r = nats_next(in, &f, /* until_us= */ 0);

        if (r == NATS_LATE)
            r = nats_watch(in);
        if (r == NATS_LOST) {
            bus_failed(&s->in.link, r);
            save_all(s); /* Through another server, so that no work is repeated. */
            return KITH_FAILED;
        }
        if (r == 0)
            take(s, &f);
        if (r == 0 && n % BATCH)
            continue;
        if (r == NATS_LATE || s->in.read_us < clock_now_us() - BUSY_US)
            s->in.read_us = r == NATS_LATE ? clock_now_us() : clock_now_us() - BUSY_US;
        if (look_after_all(s, &next_us))
            return KITH_FAILED;
        if (r == NATS_LATE)
            nats_wait(&in, 1, next_us);
    }
    return save_all(s);
}

static int open_and_serve(struct connection *conn, unsigned turn)
{
    static struct serving s; /* too large for the stack */

    if (ends)
        return KITH_DONE;
    memset(&s, 0, sizeof(s));
    int status = bus_open_roaming(&s.out_link, conn, turn);

    s.out.b = &s.out_link;
    s.files.subject = "$KV." BUS_RULES ".*";
    if (status == KITH_DONE)
        status = bus_rule_buckets(&s.out_link);
    if (status == KITH_DONE)
        status = bus_open_roaming(&s.in.link, conn, s.out_link.turn);
    if (status == KITH_DONE)
        status = serve(&s);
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
    return bus_work_roaming(conn, open_and_serve);
}
