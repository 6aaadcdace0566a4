/*
 * Runs the rules: what the service BUS_RULE_HELPER does. Their files are a bucket that is watched, so that they
 * change while it runs. Messages come by one connection, in the order of each stream; results go out by another,
 * which waits for disks.
 *
 * When anything goes wrong with the bus it begins anew at the next server, as it does on another host, from what was
 * kept: some messages are looked at once more, and give the same results by the same ids.
 */
#include "base/mem.h"
#include "cmd/bus_rule.h"
#include "cmd/kith_ask.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#define BATCH          256
#define WAITS_MS       10000
#define WAITS_LEAST_MS 500
#define SILENCE_US     (25 * KITH_SEC) /* the bus says that there is nothing more often than that */
#define AGAIN_US       (10 * KITH_SEC) /* for a rule whose stream is not there */
#define SAVE_US        KITH_SEC
#define SAVE_SHARE     20 /* of the time at most one part is spent on keeping what rules remember */

struct serving {
    struct bus_link in, out_link;
    struct rule_source files;
    struct rule_job *jobs;
    struct rule_out out;
    uint64_t tokens;
    kith_time heard_us;
};

/* ---- rules that come and go ---- */

static void end_job(struct serving *s, const char *name)
{
    struct rule_job **at = &s->jobs, *job;

    while (*at && strcmp((*at)->name, name) != 0)
        at = &(*at)->next;
    job = *at;
    if (!job)
        return;
    *at = job->next;
    rule_run_free(job->run);
    arena_deinit(&job->mem);
    mem_free(job);
}

/* Where a source goes on; behind the end of a stream that was made anew, as if it had not begun. */
static int open_source(struct serving *s, struct rule_job *job, uint32_t i)
{
    struct rule_source *source = &job->sources[i];
    char stream[80];
    uint64_t last = 0;
    int status = bus_rule_stream(&s->out_link, stream, sizeof(stream), job->spec->from[i], &last);

    if (status)
        return status;
    if (source->seq > last)
        source->seq = 0;
    source->known_ms = ask_wall_ms();
    struct bus_from from = {
        .seq = source->seq ? source->seq + 1 : 0, .at_ms = job->since_ms, .all = true};

    if (!from.at_ms && job->rule.mode != RULE_STATE) /* a state is made of all messages */
        from.at_ms = job->file_ms;
    return bus_tap_open(&s->out_link, &source->tap, stream,
                        arena_str(&job->mem, job->spec->from[i]), from);
}

static int open_job(struct serving *s, struct rule_job *job)
{
    int status = KITH_DONE;

    rule_run_free(job->run);
    job->run = rule_run_new(&job->rule, job->spec->from_n, ask_wall_ms(), rule_out_take, &s->out);
    bus_renew(&s->out_link);
    status = rule_job_load(&s->out_link, job);
    for (uint32_t i = 0; status == KITH_DONE && i < job->spec->from_n; i++) {
        bus_renew(&s->out_link);
        status = open_source(s, job, i);
    }
    job->sources_n = status ? 0 : job->spec->from_n;
    job->again_us = ask_now() + AGAIN_US;
    kith_tell(status ? "%s: does not run yet" : "%s: runs", job->name);
    return status;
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
    end_job(s, name);
    if (nats_frame_header(headers, "KV-Operation").len)
        kith_tell("%s: was removed", name);
    else
        begin_job(s, name, f, d);
}

/* ---- messages ---- */

static void ask_source(struct serving *s, struct rule_source *source, int64_t waits_ms)
{
    if (source->token)
        return;
    source->token = ++s->tokens;
    source->asked = BATCH;
    bus_tap_ask(&source->tap, s->in.nats, BATCH, waits_ms, source->token);
}

/* Time may go on once a source is known to be silent, which the end of a request says. */
static int64_t waits_ms_of(const struct rule_job *job)
{
    int64_t half = job->rule.text.idle_ms / 2;

    if (job->rule.mode == RULE_EACH || job->rule.mode == RULE_STATE || half > WAITS_MS)
        return WAITS_MS;
    return half < WAITS_LEAST_MS ? WAITS_LEAST_MS : half;
}

/* Until when it is known of all sources what came. */
static int64_t known_ms_of(const struct rule_job *job)
{
    int64_t ret = INT64_MAX;

    for (uint32_t i = 0; i < job->sources_n; i++)
        ret = job->sources[i].known_ms < ret ? job->sources[i].known_ms : ret;
    return ret;
}

/* A request for more is over once as many came, without a word. */
static bool gave(struct rule_source *source, const struct nats_frame *f, struct nats_delivery *d)
{
    if (!bus_tap_gave(&source->tap, f, d))
        return false;
    if (source->asked && --source->asked == 0)
        source->token = 0;
    return true;
}

static void begin_turn(struct serving *s, const struct rule_job *job)
{
    s->out.rule = job->name;
    s->out.revision = job->revision;
    s->out.hops = job->hops + 1;
    s->out.kept_ms = job->kept_ms;
}

/* A result of single messages has gone as far as its own; others as far as the furthest that there was. */
static void count_hops(struct rule_job *job, struct bytes headers)
{
    uint64_t hops = 0;

    if (headers.len)
        nats_number_read(&hops, nats_frame_header(headers, BUS_RULE_HOPS));
    if (hops > job->hops || job->rule.mode == RULE_EACH)
        job->hops = hops;
}

static void take_message(struct serving *s, const struct nats_frame *f)
{
    struct nats_delivery d;

    for (struct rule_job *job = s->jobs; job; job = job->next) {
        for (uint32_t i = 0; i < job->sources_n; i++) {
            if (!gave(&job->sources[i], f, &d))
                continue;
            struct rule_message m = {i, d.seq, d.at_ms, f->subject, f->payload};

            count_hops(job, nats_frame_lines(f->headers));
            begin_turn(s, job);
            job->sources[i].known_ms = ask_wall_ms();
            rule_run_take(job->run, &m, known_ms_of(job));
            job->sources[i].seq = d.seq;
            job->changed = true;
            return;
        }
    }
}

/* There are no more for now; or the server forgot who asked. */
static int take_end(struct serving *s, uint64_t token, unsigned status)
{
    if (status != 404 && status != 408)
        return kith_failed("the message bus hands out no more (%u)", status);
    if (s->files.token == token)
        s->files.token = 0;
    for (struct rule_job *job = s->jobs; job; job = job->next) {
        for (uint32_t i = 0; i < job->sources_n; i++) {
            if (job->sources[i].token != token)
                continue;
            job->sources[i].token = 0;
            job->sources[i].known_ms = ask_wall_ms();
        }
    }
    return KITH_DONE;
}

static int take(struct serving *s, const struct nats_frame *f)
{
    struct nats_delivery d;
    uint64_t token;

    s->heard_us = ask_now();
    if (nats_token(s->in.nats, f, &token))
        return take_end(s, token, nats_frame_status(f));
    if (gave(&s->files, f, &d))
        take_file(s, f, &d);
    else
        take_message(s, f);
    return KITH_DONE;
}

/* ---- what else is due ---- */

static bool is_save_due(const struct rule_job *job)
{
    kith_time pause_us = job->saving_us * SAVE_SHARE;

    return job->changed && ask_now() - job->saved_us >= (pause_us > SAVE_US ? pause_us : SAVE_US);
}

static int look_after(struct serving *s, struct rule_job *job)
{
    if (!job->sources_n && ask_now() >= job->again_us)
        open_job(s, job);
    if (!job->sources_n)
        return KITH_DONE;
    for (uint32_t i = 0; i < job->sources_n; i++)
        ask_source(s, &job->sources[i], waits_ms_of(job));
    int64_t known_ms = known_ms_of(job);

    if (rule_run_due(job->run, known_ms) <= known_ms + 1) {
        begin_turn(s, job);
        rule_run_tick(job->run, known_ms + 1);
        job->changed = true;
    }
    rule_out_flush(&s->out);
    return !s->out.failed && is_save_due(job) ? rule_job_save(&s->out_link, job) : KITH_DONE;
}

/* Until something comes or is due. */
static int rest(struct serving *s)
{
    kith_time until_us = ask_now() + AGAIN_US;
    int status = KITH_DONE;

    ask_source(s, &s->files, WAITS_MS);
    for (struct rule_job *job = s->jobs; job && status == KITH_DONE; job = job->next) {
        status = look_after(s, job);
        if (job->changed)
            until_us = kith_time_min(until_us, ask_now() + SAVE_US);
    }
    if (status || s->out.failed)
        return KITH_FAILED;
    if (ask_now() - s->heard_us > SILENCE_US)
        return kith_failed("the message bus is silent");
    nats_wait(&s->in.nats, 1, until_us);
    return KITH_DONE;
}

static volatile sig_atomic_t ends;

static void end(int signal)
{
    (void)signal;
    ends = 1;
}

/* Nothing is looked at twice after a planned end, however long it lasts. */
static int save_all(struct serving *s)
{
    int status = KITH_DONE;

    for (struct rule_job *job = s->jobs; job && status == KITH_DONE; job = job->next) {
        begin_turn(s, job);
        rule_out_flush(&s->out);
        if (job->sources_n && job->changed)
            status = s->out.failed ? KITH_FAILED : rule_job_save(&s->out_link, job);
    }
    return status;
}

static int serve(struct serving *s)
{
    struct nats_frame f;
    int status = KITH_DONE;

    s->heard_us = ask_now();
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = end}, NULL);
    for (size_t n = 0; status == KITH_DONE && !ends; n++) {
        int r = nats_next(s->in.nats, &f, /* until_us= */ 0);

        if (r == NATS_LOST)
            return bus_failed(&s->in, r);
        if (r == 0)
            status = take(s, &f);
        if (status == KITH_DONE && (r == NATS_LATE || n % BATCH == 0))
            status = rest(s);
    }
    return status ? status : save_all(s);
}

static int open_and_serve(struct kith *k, unsigned turn)
{
    static struct serving s; /* too large for the stack */

    if (ends)
        return KITH_DONE;
    memset(&s, 0, sizeof(s));
    int status = bus_open_roaming(&s.out_link, k, turn);

    s.out.b = &s.out_link;
    if (status == KITH_DONE)
        status = bus_bucket_prepare(&s.out_link, BUS_RULES);
    if (status == KITH_DONE)
        status = bus_bucket_prepare(&s.out_link, BUS_RULE_STATE);
    if (status == KITH_DONE)
        status = bus_tap_open(&s.out_link, &s.files.tap, "KV_" BUS_RULES, "$KV." BUS_RULES ".*",
                              (struct bus_from){.all = true});
    if (status == KITH_DONE)
        status = bus_open_roaming(&s.in, k, s.out_link.turn);
    if (status == KITH_DONE)
        status = serve(&s);
    while (s.jobs)
        end_job(&s, s.jobs->name);
    json_decref(s.out.seen);
    arena_deinit(&s.out.mem);
    bus_close(&s.in);
    bus_close(&s.out_link);
    return status;
}

int bus_rule_serve(struct kith *k)
{
    return bus_work_roaming(k, open_and_serve);
}
