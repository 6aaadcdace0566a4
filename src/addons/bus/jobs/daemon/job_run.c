#include "addons/bus/jobs/daemon/job_run.h"

#include "addons/bus/gateway/daemon/gateway_feed.h"
#include "addons/bus/jobs/job_input.h"
#include "addons/bus/jobs/job_policy.h"
#include "core/wire/handlers.h"
#include "lib/base/mem.h"

#include <inttypes.h>

#define FRESH_PLAN_TIMEOUT (2 * KITH_SEC)
#define FRESH_PLAN_POLL    (20 * KITH_MS)
#define NEW_RELEASE_MS                                                                             \
    10000 /* in which this host hears of the release that a job was validated for */
#define REASON_MAX 600

struct job {
    struct held_job held;
    struct consumer *consumer;
    const struct declared_handler
        *handler; /* once it is chosen; it holds a reference to the version */
    struct ulid instance;
    uint32_t pid;
    struct function_input input;
    struct invocation invocation;
    struct job_attempt attempt;
    struct job_verdict verdict;
    enum gateway_error error; /* this and the next two: of a failed attempt */
    const char *why;
    kith_time failed_us;
    struct gateway_timer timer;
    struct jetstream_request dead_letter;
};

static void end_job(struct gateway *g, struct job *j, int64_t delay_ms)
{
    held_job_end(g, &j->held, delay_ms);
    function_input_deinit(&j->input);
    if (j->handler)
        declared_version_unref(j->handler->version);
    j->consumer->held_n--;
    gateway_jobs_on_room(g, j->consumer);
    mem_free(j);
}

static void on_result_stored(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct job *j = user;

    if (outcome == RESULT_UNAVAILABLE)
        kith_progress("%s: cannot store a result: %s", j->consumer->name, j->held.result.why);
    if (outcome != RESULT_OK)
        end_job(g, j, HELD_JOB_PAUSE_MS);
    else
        end_job(g, j,
                j->verdict.action == JOB_RETRY ? (int64_t)j->verdict.delay_ms : HELD_JOB_DONE);
}

/* Takes note of earlier attempts after a read. Returns false if that has ended the job. */
static bool resume_from_result(struct gateway *g, struct job *j, enum result_outcome outcome)
{
    const struct result_record *r = &j->held.result.record;
    bool is_read = outcome == RESULT_OK;
    bool is_current = is_read && r->job_seq == j->held.delivery.seq;
    bool has_ended = is_read && result_record_ends_job(r, j->held.delivery.seq);

    if (outcome == RESULT_UNAVAILABLE || has_ended) {
        end_job(g, j, has_ended ? HELD_JOB_DONE : HELD_JOB_PAUSE_MS);
        return false;
    }
    j->attempt.failures = is_current ? r->failures : 0;
    return true;
}

/* ---- after a failure ---- */

static void on_dead_letter_stored(struct gateway *g, void *user, const struct jetstream_response *r)
{
    struct job *j = user;
    struct result_record failure = held_job_failure(&j->held, j->error, j->why);

    kith_progress("%s: job %s %s: %s", j->consumer->name, ulid_text(&j->held.label.id).s,
                  r->frame ? "is a dead letter" : "cannot be made a dead letter",
                  r->frame ? j->why : r->refusal.text);
    if (r->frame)
        result_store_replace(g, &j->held.result, &failure, on_result_stored);
    else
        end_job(g, j, HELD_JOB_PAUSE_MS);
}

/* As the service kith-bus does for other queues (queues/bus_move.c). */
static void store_dead_letter(struct gateway *g, struct job *j)
{
    struct held_job *h = &j->held;
    const char *queue = j->consumer->name;
    char *reason = arena_printf(&h->mem, "%.*s", REASON_MAX, j->why);
    struct buf headers = {0};

    for (char *c = reason; *c; c++)
        *c = *c >= ' ' && *c <= '~' ? *c : ' ';
    j->why = reason;
    bus_headers_copy(&headers, h->message.headers);
    buf_printf(&headers,
               "Nats-Msg-Id: %s/%" PRIu64 "/%" PRId64 "\r\nDead-Subject: %s\r\nDead-Reason: %s\r\n",
               queue, h->delivery.seq, h->delivery.at_ms, queue, reason);
    jetstream_request_send(
        g, &j->dead_letter,
        (struct nats_message){
            .subject = bytes_str(arena_printf(&h->mem, "dead.%s." BUS_WORKERS ".%s", queue, queue)),
            .headers = arena_bytes(&h->mem, buf_bytes(&headers)),
            .payload = h->message.payload},
        on_dead_letter_stored, j);
    buf_deinit(&headers);
}

static void carry_out_verdict(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct job *j = user;

    if (!resume_from_result(g, j, outcome))
        return;
    j->verdict = job_policy_decide(j->handler->spec, &j->attempt);
    if (j->verdict.action == JOB_DEAD_LETTER)
        store_dead_letter(g, j);
    else if (j->verdict.action == JOB_RETURN)
        end_job(g, j, j->verdict.delay_ms);
    else
        result_store_replace(g, &j->held.result,
                             &(struct result_record){.status = RESULT_UNFINISHED,
                                                     .failures = j->attempt.failures + 1,
                                                     .job_seq = j->held.delivery.seq},
                             on_result_stored);
}

static bool is_still_served(const struct gateway *g, const struct job *j)
{
    for (const struct endpoint *e = gateway_endpoints(g); e; e = e->next) {
        if (e->is_ready && e->pid == j->pid && ulid_equal(&e->instance, &j->instance))
            return gateway_feed_is_alive(e->pid);
    }
    return false;
}

/* A stopped instance breaks its connections before the directory shows that, so this waits for the next one. */
static void judge_failure(struct gateway *g, void *user)
{
    struct job *j = user;

    if (gateway_feed_current_us(g) < j->failed_us &&
        clock_now_us() < j->failed_us + FRESH_PLAN_TIMEOUT) {
        gateway_feed_refresh(g);
        gateway_timer_set(g, &j->timer, clock_now_us() + FRESH_PLAN_POLL, judge_failure, j);
        return;
    }
    j->attempt.interrupted = j->error != GATEWAY_DEADLINE && !is_still_served(g, j);
    result_store_read(g, &j->held.result, carry_out_verdict);
}

static void fail_attempt(struct gateway *g, struct job *j, enum job_outcome outcome,
                         enum gateway_error error, const char *why)
{
    j->attempt.outcome = outcome;
    j->attempt.deliveries = j->held.delivery.tries;
    j->error = error;
    j->why = arena_str(&j->held.mem, bytes_str(why));
    j->failed_us = clock_now_us();
    judge_failure(g, j);
}

/* ---- the attempt ---- */

static enum job_outcome classify_error(enum gateway_error error)
{
    return error == GATEWAY_HANDLER_FAILED   ? JOB_RESPONDED
           : error == GATEWAY_INVALID_RESULT ? JOB_INVALID_OUTPUT
           : error == GATEWAY_NO_INSTANCE    ? JOB_NOT_SENT
                                             : JOB_NO_RESPONSE;
}

static void on_handler_done(struct gateway *g, void *user, const struct invocation_result *r)
{
    struct job *j = user;
    const struct function_spec *spec = &j->handler->function->spec;
    struct result_record result = {.status = RESULT_DONE,
                                   .content_type = spec->output_type,
                                   .body = r->body,
                                   .job_seq = j->held.delivery.seq};
    struct buf why = {0};

    gateway_jobs_on_room(g, j->consumer);
    j->attempt.status = r->status;
    bool is_valid = !r->error && function_result_read(&result.body, j->handler->function, &why);

    /* Many handlers of jobs respond with a word such as OK. That is a result too, unless a schema forbids it. */
    if (!r->error && !is_valid && !spec->output.len) {
        result.content_type = bytes_str("application/octet-stream");
        result.body = r->body;
        is_valid = true;
    }
    if (is_valid)
        result_store_write(g, &j->held.result, &result, on_result_stored);
    else if (r->error)
        fail_attempt(g, j, classify_error(r->error), r->error, r->why);
    else
        fail_attempt(g, j, JOB_INVALID_OUTPUT, GATEWAY_INVALID_RESULT, buf_cstr(&why));
    buf_deinit(&why);
}

bool job_run_serves(const struct endpoint *e, const char *queue)
{
    return e->handler->spec->kind == HANDLER_KIND_QUEUE &&
           bytes_equal_str(e->handler->function->spec.name, queue);
}

unsigned job_run_room(const struct endpoint *e, const char *queue)
{
    unsigned load = e->running_n + e->waiting_n;

    return e->is_ready && load < e->concurrency && job_run_serves(e, queue) ? e->concurrency - load
                                                                            : 0;
}

static struct endpoint *choose_endpoint(const struct gateway *g, const char *queue)
{
    struct endpoint *best = NULL;
    unsigned most = 0;

    for (struct endpoint *e = gateway_endpoints(g); e; e = e->next) {
        unsigned room = job_run_room(e, queue);

        if (room > most) {
            best = e;
            most = room;
        }
    }
    return best;
}

static void reject_input(struct gateway *g, struct job *j, unsigned code, const char *why)
{
    const struct held_job *h = &j->held;
    struct buf ignored = {0};

    j->attempt.may_suit_another =
        (h->label.is_validated && clock_wall_us() / KITH_MS - h->delivery.at_ms < NEW_RELEASE_MS) ||
        !job_input_check(g->directory, h->message.subject, h->label.type, h->message.payload,
                         &ignored);
    buf_deinit(&ignored);
    fail_attempt(g, j, JOB_INVALID_INPUT, gateway_error_read((struct bytes){0}, code), why);
}

static void call_handler(struct gateway *g, struct job *j, struct endpoint *e)
{
    uint32_t deadline_ms = e->handler->spec->deadline_ms;
    struct held_job *h = &j->held;

    j->invocation = (struct invocation){
        .input = &j->input,
        .caller = h->label.caller,
        .id = arena_bytes(&h->mem, bytes_str(ulid_text(&h->label.id).s)),
        .attempt = j->attempt.failures + 1,
        .trace = h->label.trace,
        .deadline_us =
            clock_now_us() + (deadline_ms ? deadline_ms : HANDLER_DEFAULT_DEADLINE_MS) * KITH_MS,
        .on_done = on_handler_done,
        .user = j};
    if (gateway_handler_invoke(g, e, &j->invocation))
        end_job(g, j, HELD_JOB_PAUSE_MS);
}

static void offer_job(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct job *j = user;
    struct endpoint *e = choose_endpoint(g, j->consumer->name);
    struct buf why = {0};

    j->consumer->early_n--;
    if (!resume_from_result(g, j, outcome))
        return;
    if (!e) {
        end_job(g, j, /* delay_ms= */ 0);
        return;
    }
    j->handler = e->handler;
    j->instance = e->instance;
    j->pid = e->pid;
    declared_version_ref(j->handler->version);
    unsigned code = function_input_read(&j->input, j->handler->function, j->held.label.type,
                                        j->held.message.payload, &why);

    if (code)
        reject_input(g, j, code, buf_cstr(&why));
    else
        call_handler(g, j, e);
    buf_deinit(&why);
}

void job_run_start(struct gateway *g, struct consumer *c, const struct nats_frame *f,
                   const struct nats_delivery *d)
{
    struct job *j = mem_alloc(sizeof(*j));

    held_job_init(g, &j->held, f, d, j);
    j->consumer = c;
    c->held_n++;
    c->early_n++;
    if (d->tries > 1)
        result_store_read(g, &j->held.result, offer_job);
    else
        offer_job(g, j, RESULT_ABSENT);
}
