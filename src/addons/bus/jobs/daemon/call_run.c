#include "addons/bus/jobs/daemon/call_run.h"

#include "addons/bus/gateway/daemon/gateway_http.h"
#include "addons/bus/gateway/daemon/gateway_workflow.h"
#include "lib/base/mem.h"

#include <bsd/sys/queue.h>

#define STACK_CALLS_MAX (CALL_RUN_MAX / 4)
#define DEFERRAL_MS     250 /* for each earlier delivery */
#define DEFERRAL_MS_MAX 10000
#define NEW_RELEASE_MS                                                                             \
    10000 /* in which this host hears of the release that a call was checked for */

struct running_call {
    struct held_job held;
    struct consumer *consumer;
    struct stored_call stored;
    struct call_request request;
    struct ulid_text claim; /* the body of the record that this delivery has begun the call */
    LIST_ENTRY(running_call) link;
};

static LIST_HEAD(running_call_list, running_call) running = LIST_HEAD_INITIALIZER(running);

static void end_call(struct gateway *g, struct running_call *c, int64_t delay_ms)
{
    held_job_end(g, &c->held, delay_ms);
    LIST_REMOVE(c, link);
    c->consumer->held_n--;
    gateway_jobs_on_room(g, c->consumer);
    mem_free(c);
}

static void on_result_stored(struct gateway *g, void *user, enum result_outcome outcome)
{
    end_call(g, user, outcome == RESULT_OK ? HELD_JOB_DONE : HELD_JOB_PAUSE_MS);
}

/* A gateway that was only cut off may have stored a result meanwhile. Then the next delivery finds it. */
static void fail_call(struct gateway *g, struct running_call *c, enum gateway_error error,
                      const char *why)
{
    struct result_record failure = held_job_failure(&c->held, error, why);

    result_store_replace(g, &c->held.result, &failure, on_result_stored);
}

static void on_call_done(struct gateway *g, void *user, const struct call_outcome *o)
{
    struct running_call *c = user;

    if (o->error)
        fail_call(g, c, o->error, o->why);
    else if (o->result.len > GATEWAY_BODY_MAX)
        fail_call(g, c, GATEWAY_INVALID_RESULT, "its result is too large to be stored");
    else
        result_store_write(g, &c->held.result,
                           &(struct result_record){
                               .status = RESULT_DONE, .content_type = o->type, .body = o->result},
                           on_result_stored);
}

static void make_call(struct gateway *g, struct running_call *c)
{
    struct buf why = {0};

    c->request.deadline_us = clock_now_us() + (kith_time)c->stored.timeout_ms * KITH_MS;
    enum gateway_error error = c->stored.name.len ? gateway_call_start(g, &c->request, &why)
                                                  : gateway_workflow_start(g, &c->request, &why);

    if (error)
        fail_call(g, c, error, buf_cstr(&why));
    buf_deinit(&why);
}

enum gateway_error call_run_check(struct gateway *g, const struct call_request *request,
                                  bool is_workflow, bool *ret_may_repeat, struct buf *why)
{
    const struct known_function *f = NULL;

    if (is_workflow)
        return gateway_workflow_check(g, request, ret_may_repeat, why);
    enum gateway_error error = gateway_call_check(g, request, &f, why);

    *ret_may_repeat = function_may_repeat(f);
    return error;
}

static void on_result_read(struct gateway *g, void *user, enum result_outcome outcome);

/* Whatever the outcome, a read tells whose record is there. */
static void on_claim_written(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct running_call *c = user;

    (void)outcome;
    result_store_read(g, &c->held.result, on_result_read);
}

static void begin_call(struct gateway *g, struct running_call *c)
{
    struct buf why = {0};
    bool may_repeat = false;
    enum gateway_error error =
        call_run_check(g, &c->request, !c->stored.name.len, &may_repeat, &why);

    if (error && clock_wall_us() / KITH_MS - c->held.delivery.at_ms < NEW_RELEASE_MS)
        end_call(g, c, HELD_JOB_PAUSE_MS);
    else if (error)
        fail_call(g, c, error, buf_cstr(&why));
    else if (may_repeat)
        make_call(g, c);
    else
        result_store_replace(
            g, &c->held.result,
            &(struct result_record){.status = RESULT_UNFINISHED, .body = bytes_str(c->claim.s)},
            on_claim_written);
    buf_deinit(&why);
}

static void on_result_read(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct running_call *c = user;
    const struct result_record *r = &c->held.result.record;

    if (outcome == RESULT_UNAVAILABLE)
        end_call(g, c, HELD_JOB_PAUSE_MS);
    else if (outcome == RESULT_ABSENT)
        begin_call(g, c);
    else if (outcome == RESULT_DAMAGED || r->status != RESULT_UNFINISHED)
        end_call(g, c, HELD_JOB_DONE);
    else if (bytes_equal_str(r->body, c->claim.s))
        make_call(g, c);
    else
        fail_call(g, c, GATEWAY_LOST, "the gateway that made the call was lost; it may have run");
}

static unsigned count_running(struct bytes owner)
{
    const struct running_call *c;
    unsigned n = 0;

    LIST_FOREACH(c, &running, link)
    n += bytes_equal(c->held.label.owner, owner);
    return n;
}

void call_run_start(struct gateway *g, struct consumer *consumer, const struct nats_frame *f,
                    const struct nats_delivery *d)
{
    struct running_call *c = mem_alloc(sizeof(*c));
    struct ulid claim = connection_new_id();
    struct held_job *h = &c->held;

    held_job_init(g, h, f, d, c);
    LIST_INSERT_HEAD(&running, c, link);
    c->consumer = consumer;
    consumer->held_n++;
    c->claim = ulid_text(&claim);
    bool is_valid = job_label_read_call(&c->stored, h->message.headers, &h->mem);

    c->request = (struct call_request){.caller = &c->stored.caller,
                                       .name = c->stored.name,
                                       .type = h->label.type,
                                       .payload = h->message.payload,
                                       .trace = h->label.trace,
                                       .id = h->label.id,
                                       .on_done = on_call_done,
                                       .user = c};
    if (!is_valid) {
        kith_progress("dropped a message of " BUS_CALLS " that no gateway has stored");
        end_call(g, c, HELD_JOB_DONE);
    } else if (count_running(h->label.owner) > STACK_CALLS_MAX) {
        end_call(g, c,
                 d->tries < DEFERRAL_MS_MAX / DEFERRAL_MS ? (int64_t)d->tries * DEFERRAL_MS
                                                          : DEFERRAL_MS_MAX);
    } else if (d->tries > 1) {
        result_store_read(g, &h->result, on_result_read);
    } else {
        begin_call(g, c);
    }
}
