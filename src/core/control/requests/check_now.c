#include "core/control/requests/check_now.h"

#include "core/control/control_internal.h"
#include "core/control/endpoints/registrar.h"
#include "core/control/host/health_probes.h"
#include "core/control/requests/find_instance.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <stdarg.h>

struct check_target {
    uint64_t id;           /* local check number (health.h) or correlation id; 0 once finished */
    kith_time deadline_us; /* deadline of a forwarded check */
    enum fail_code code;   /* error code for the result's `problem` */
};

struct check_request {
    uint64_t route, correlation; /* identify the requester */
    bool forwarded;              /* the requester is another host, acting for its client */
    uint32_t count, pending;
    struct check_target *targets;
    struct check_result *results; /* parallel to `targets` */
    struct arena mem;             /* owns both arrays and all strings */
};

void check_requests_deinit(struct check_requests *req)
{
    for (uint32_t k = 0; k < req->count; k++)
        arena_deinit(&req->items[k].mem);
    mem_free(req->items);
}

/* ---- responses ---- */

/* The response is held until the checks' state changes are on disk. */
static void send_response(struct turn *t, const struct check_request *req, enum wire_kind kind,
                          struct bytes payload)
{
    struct forwarded wrapped = {.kind = (uint16_t)kind, .payload = payload};
    uint64_t previous_wait = effects_wait(t->out, state_unstored_token(t->state));
    struct buf out = {0};

    if (req->forwarded) {
        forwarded_encode(&out, &wrapped);
        post_reply(t->post, t->out, req->route, WIRE_FORWARDED, buf_bytes(&out), req->correlation);
    } else {
        post_reply(t->post, t->out, req->route, kind, payload, req->correlation);
    }
    effects_wait(t->out, previous_wait);
    buf_deinit(&out);
}

static void fail_request(struct turn *t, const struct check_request *req, enum fail_code code,
                         const char *format, ...) __attribute__((format(printf, 4, 5)));
static void fail_request(struct turn *t, const struct check_request *req, enum fail_code code,
                         const char *format, ...)
{
    struct failed response = {.code = code};
    struct arena mem = {0};
    struct buf out = {0};
    va_list args;

    va_start(args, format);
    response.text = wire_text_format(&mem, FAILED_TEXT_MAX, format, args);
    va_end(args);
    failed_encode(&out, &response);
    send_response(t, req, WIRE_FAILED, buf_bytes(&out));
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* If no check could run, the whole request fails with the first problem. */
static void send_results(struct turn *t, const struct check_request *req)
{
    struct check_results response = {.results = req->results, .results_n = req->count};
    struct buf out = {0};
    uint32_t k = 0;

    while (k < req->count && req->results[k].problem.len)
        k++;
    if (k == req->count) {
        fail_request(t, req, req->targets[0].code, BYTES_FMT, BYTES_ARG(req->results[0].problem));
    } else {
        check_results_encode(&out, &response);
        send_response(t, req, WIRE_CHECK_RESULTS, buf_bytes(&out));
    }
    buf_deinit(&out);
}

static void finish_target(struct check_request *req, uint32_t k)
{
    req->targets[k].id = 0;
    req->pending--;
}

static void fail_target(struct check_request *req, uint32_t k, enum fail_code code,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));
static void fail_target(struct check_request *req, uint32_t k, enum fail_code code,
                        const char *format, ...)
{
    va_list args;

    va_start(args, format);
    req->results[k].problem = wire_text_format(&req->mem, CHECK_RESULT_PROBLEM_MAX, format, args);
    va_end(args);
    req->targets[k].code = code;
    finish_target(req, k);
}

/* Responds to the completed requests in arrival order, and frees them. */
static void flush_completed(struct check_requests *requests, struct turn *t)
{
    uint32_t kept = 0;

    for (uint32_t k = 0; k < requests->count; k++) {
        if (requests->items[k].pending) {
            requests->items[kept++] = requests->items[k];
            continue;
        }
        send_results(t, &requests->items[k]);
        arena_deinit(&requests->items[k].mem);
    }
    requests->count = kept;
}

/* ---- starting checks ---- */

static void start_local_check(struct local_instances *locals, struct context *c, struct turn *t,
                              struct check_request *req, uint32_t k)
{
    struct check_result *result = &req->results[k];
    struct local_instance *i = local_instance_find(locals, &result->instance);

    if (!i || i->phase != PHASE_UP)
        fail_target(req, k, FAIL_CODE_REJECTED, "it does not run here now: " BYTES_FMT,
                    BYTES_ARG(i ? buf_bytes(&i->reason) : bytes_str("it is gone")));
    else if (i->spec->check.kind == CHECK_KIND_NONE)
        fail_target(req, k, FAIL_CODE_REJECTED,
                    BYTES_FMT " has no check: it is healthy while its process runs",
                    BYTES_ARG(i->spec->name));
    else if (i->in_startup)
        fail_target(req, k, FAIL_CODE_REJECTED, "it has not passed its startup check yet");
    else
        req->targets[k].id = health_probes_run_now(c, t, i, &result->shared);
}

/* The check's timeout, plus the time to detect a lost result, plus the round trip. */
static kith_time remote_timeout_us(struct context *c, const struct instance *i)
{
    const struct service_spec *spec = startable_spec(&c->catalog, i->service);
    static const struct check_spec unknown;

    return health_timeout_ms(spec ? &spec->check : &unknown) * KITH_MS + HEALTH_RESULT_GRACE +
           CHECK_NOW_ROUND_TRIP;
}

static void forward_check(struct check_requests *requests, struct context *c, struct turn *t,
                          const struct incoming *in, struct check_request *req, uint32_t k,
                          const struct instance *i)
{
    struct check_result *result = &req->results[k];
    struct check_target *target = &req->targets[k];
    const struct member *m = members_get(c->catalog.members, &result->node);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct ulid_text id = ulid_text(&result->instance);
    struct check_now check = {.target = bytes_str(id.s)};
    struct buf inner = {0}, out = {0};

    if (!uri.len || !node_is_alive(&c->catalog, &result->node)) {
        fail_target(req, k, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", is unreachable",
                    BYTES_ARG(result->node_name));
        return;
    }
    check_now_encode(&inner, &check);
    struct forward request = {
        .kind = WIRE_CHECK_NOW,
        .payload = buf_bytes(&inner),
        .principal_kind = in->who.kind,
        .principal_name = wire_text_clip(in->who.name, FORWARD_PRINCIPAL_NAME_MAX),
    };

    target->id = CHECK_NOW_ID_BASE + ++requests->last_id;
    target->deadline_us = t->now_us + remote_timeout_us(c, i);
    forward_encode(&out, &request);
    post_send(t->post, t->out, uri, WIRE_FORWARD, buf_bytes(&out), target->id);
    buf_deinit(&inner);
    buf_deinit(&out);
}

static void start_target(struct local_instances *locals, struct check_requests *requests,
                         struct context *c, struct turn *t, const struct incoming *in,
                         struct check_request *req, const struct instance *i)
{
    uint32_t k = req->count++;
    const struct ulid *node = instance_node(i);

    req->pending++;
    req->results[k] = (struct check_result){
        .instance = *instance_id(i),
        .service = arena_bytes(&req->mem, i->service->row.name),
        .node = *node,
        .node_name = arena_bytes(&req->mem, node_name(&c->catalog, node)),
        .state = i->state,
    };
    if (ulid_equal(node, &c->self))
        start_local_check(locals, c, t, req, k);
    else if (req->forwarded) /* no second hop */
        fail_target(req, k, FAIL_CODE_NOT_FOUND, "it is not on the host that was asked");
    else
        forward_check(requests, c, t, in, req, k, i);
}

/* ---- resolving the targets ---- */

static uint32_t count_placed(const struct context *c, const struct service *s)
{
    uint32_t count = 0;
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s))
        count += instance_is_placed(&c->catalog, i);
    return count;
}

/* Fails a request whose name matches no service or instance that Kith runs. */
static void refuse_unknown(const struct endpoint_set *ep, const struct context *c, struct turn *t,
                           const struct check_request *req, struct bytes what)
{
    struct ulid id = registrar_id_of_name(what);
    struct arena mem = {0};

    if (registrations_has_any(ep, c, what) || registrations_find(ep, c, &id))
        fail_request(
            t, req, FAIL_CODE_REJECTED,
            BYTES_FMT
            " is registered, not run by Kith: the client that registered it reports its health",
            BYTES_ARG(what));
    else
        fail_request(t, req, FAIL_CODE_NOT_FOUND, "%s", find_instance_error_text(c, what, &mem));
    arena_deinit(&mem);
}

/* Returns the number of instances to check, or 0 after failing the request. */
static uint32_t count_targets(const struct endpoint_set *ep, const struct check_requests *requests,
                              const struct context *c, struct turn *t,
                              const struct check_request *req, struct bytes what)
{
    const struct service *s = catalog_find(&c->catalog, what);
    uint32_t count = s ? count_placed(c, s) : find_instance(c, what) != NULL;

    if (!s && count == 0)
        refuse_unknown(ep, c, t, req, what);
    else if (count == 0)
        fail_request(t, req, FAIL_CODE_REJECTED, "no instance of " BYTES_FMT " is placed anywhere",
                     BYTES_ARG(what));
    else if (count > CHECK_TARGETS_MAX)
        fail_request(
            t, req, FAIL_CODE_REJECTED,
            BYTES_FMT
            " has %u instances, and at most %u can be checked together: name one by its id",
            BYTES_ARG(what), count, CHECK_TARGETS_MAX);
    else if (requests->count == CHECK_REQUESTS_MAX)
        fail_request(t, req, FAIL_CODE_BUSY, "too many checks are pending: try again");
    else
        return count;
    return 0;
}

static void start_request(struct local_instances *locals, struct check_requests *requests,
                          struct context *c, struct turn *t, const struct incoming *in,
                          const struct check_request *requester, struct bytes what, uint32_t count)
{
    const struct service *s = catalog_find(&c->catalog, what);
    struct instance *i;

    if (!requests->items) {
        requests->items = mem_alloc(CHECK_REQUESTS_MAX * sizeof(*requests->items));
        requests->last_id = kv_initial_correlation(t);
    }
    struct check_request *req = &requests->items[requests->count++];

    *req = *requester;
    req->targets = arena_array(&req->mem, count, sizeof(*req->targets));
    req->results = arena_array(&req->mem, count, sizeof(*req->results));
    if (!s)
        start_target(locals, requests, c, t, in, req, find_instance(c, what));
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_placed(&c->catalog, i))
            start_target(locals, requests, c, t, in, req, i);
    }
    flush_completed(requests, t);
    c->dirty = true; /* recompute the deadline */
}

void check_now_on_request(struct control *c, struct turn *t, const struct incoming *in,
                          bool forwarded)
{
    struct check_request requester = {
        .route = in->route, .correlation = in->envelope->correlation, .forwarded = forwarded};
    struct check_now request;
    struct arena mem = {0};
    struct wire_error err;
    uint32_t count;

    if (check_now_decode(&request, in->payload, &mem, &err))
        fail_request(t, &requester, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if ((count = count_targets(&c->endpoints, &c->check_waiters, &c->context, t, &requester,
                                    request.target)) > 0)
        start_request(&c->local_instances, &c->check_waiters, &c->context, t, in, &requester,
                      request.target, count);
    arena_deinit(&mem);
}

/* ---- results ---- */

void check_now_on_result(struct local_instances *locals, struct check_requests *requests,
                         struct turn *t, const struct event_checked *e)
{
    const struct local_instance *i = local_instance_find(locals, &e->instance);

    for (uint32_t k = 0; i && k < requests->count; k++) {
        struct check_request *req = &requests->items[k];

        for (uint32_t n = 0; n < req->count; n++) {
            struct check_result *result = &req->results[n];

            if (req->targets[n].id != e->number || !ulid_equal(&result->instance, &e->instance))
                continue;
            result->ok = e->ok;
            result->state = i->state;
            result->output = wire_text_sanitize(&req->mem, e->text, CHECK_RESULT_OUTPUT_MAX);
            result->duration_us = e->duration_us > 0 ? (uint64_t)e->duration_us : 0;
            finish_target(req, n);
        }
    }
    flush_completed(requests, t);
}

static void apply_remote_result(struct check_request *req, uint32_t k,
                                const struct forwarded *response)
{
    struct check_result *result = &req->results[k];
    struct check_results remote;
    struct failed failed;
    struct arena mem = {0};
    struct wire_error err;

    if (response->kind == WIRE_FAILED && !failed_decode(&failed, response->payload, &mem, &err)) {
        fail_target(req, k, failed.code, BYTES_FMT, BYTES_ARG(failed.text));
    } else if (response->kind == WIRE_CHECK_RESULTS &&
               !check_results_decode(&remote, response->payload, &mem, &err) &&
               remote.results_n == 1 &&
               ulid_equal(&remote.results[0].instance, &result->instance)) {
        result->ok = remote.results[0].ok;
        result->state = remote.results[0].state;
        result->output = arena_bytes(&req->mem, remote.results[0].output);
        result->duration_us = remote.results[0].duration_us;
        result->shared = remote.results[0].shared;
        finish_target(req, k);
    } else {
        fail_target(req, k, FAIL_CODE_NOT_READY, "its host's response cannot be decoded");
    }
    arena_deinit(&mem);
}

static void match_remote_result(struct check_request *req, const struct incoming *in,
                                const struct forwarded *response)
{
    for (uint32_t k = 0; k < req->count; k++) {
        if (req->targets[k].id == in->envelope->correlation &&
            ulid_equal(&req->results[k].node, &in->who.id))
            apply_remote_result(req, k, response);
    }
}

bool check_now_on_response(struct check_requests *requests, struct turn *t,
                           const struct incoming *in)
{
    struct forwarded response;
    struct arena mem = {0};
    struct wire_error err;

    if (in->envelope->correlation < CHECK_NOW_ID_BASE)
        return false;
    if (in->who.kind == PRINCIPAL_KIND_NODE &&
        forwarded_decode(&response, in->payload, &mem, &err) == 0) {
        for (uint32_t k = 0; k < requests->count; k++)
            match_remote_result(&requests->items[k], in, &response);
        flush_completed(requests, t);
    }
    arena_deinit(&mem);
    return true;
}

/* ---- timeouts ---- */

static void expire_local_check(const struct local_instances *locals, struct check_request *req,
                               uint32_t k)
{
    const struct local_instance *i = local_instance_find(locals, &req->results[k].instance);

    if (!i || i->phase != PHASE_UP)
        fail_target(req, k, FAIL_CODE_REJECTED,
                    "it was stopped, or exited, before its check finished");
    else if (!i->health.in_flight || i->health.check_number != req->targets[k].id)
        fail_target(req, k, FAIL_CODE_NOT_READY, "the result of its check was lost: try again");
}

static kith_time expire_remote_check(const struct context *c, const struct turn *t,
                                     struct check_request *req, uint32_t k)
{
    struct bytes name = req->results[k].node_name;

    if (!node_is_alive(&c->catalog, &req->results[k].node))
        fail_target(req, k, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", is gone",
                    BYTES_ARG(name));
    else if (t->now_us >= req->targets[k].deadline_us)
        fail_target(req, k, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", did not respond in time",
                    BYTES_ARG(name));
    else
        return req->targets[k].deadline_us;
    return KITH_NEVER;
}

kith_time check_now_reconcile(struct local_instances *locals, struct check_requests *requests,
                              struct context *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (uint32_t n = 0; n < requests->count; n++) {
        struct check_request *req = &requests->items[n];

        for (uint32_t k = 0; k < req->count; k++) {
            if (!req->targets[k].id)
                continue;
            if (ulid_equal(&req->results[k].node, &c->self))
                expire_local_check(locals, req, k);
            else
                at_us = kith_time_min(at_us, expire_remote_check(c, t, req, k));
        }
    }
    flush_completed(requests, t);
    return at_us;
}
