#include "core/control/requests/check_now.h"

#include "core/control/control_internal.h"
#include "core/control/endpoints/registrar.h"
#include "core/control/host/checking.h"
#include "core/control/requests/find_instance.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <stdarg.h>

struct check_target {
    uint64_t number;     /* local check number (health.h) or correlation id; 0 once finished */
    kith_time until_us;  /* deadline of a forwarded check */
    enum fail_code code; /* error code for the result's `problem` */
};

struct check_ask {
    uint64_t route, correlation; /* identify the requester */
    bool forwarded;              /* the requester is another host, acting for its client */
    uint32_t count, left;
    struct check_target *targets;
    struct check_result *results; /* parallel to `targets` */
    struct arena mem;             /* owns both arrays and all strings */
};

void check_asks_deinit(struct check_asks *a)
{
    for (uint32_t k = 0; k < a->count; k++)
        arena_deinit(&a->items[k].mem);
    mem_free(a->items);
}

/* ---- responses ---- */

/* The response is held until the checks' state changes are on disk. */
static void reply(struct turn *t, const struct check_ask *a, enum wire_kind kind,
                  struct bytes payload)
{
    struct forwarded handed = {.kind = (uint16_t)kind, .payload = payload};
    uint64_t before = effects_wait(t->out, state_unstored(t->state));
    struct buf out = {0};

    if (a->forwarded) {
        forwarded_encode(&out, &handed);
        post_reply(t->post, t->out, a->route, WIRE_FORWARDED, buf_bytes(&out), a->correlation);
    } else {
        post_reply(t->post, t->out, a->route, kind, payload, a->correlation);
    }
    effects_wait(t->out, before);
    buf_deinit(&out);
}

static void refuse(struct turn *t, const struct check_ask *a, enum fail_code code,
                   const char *format, ...) __attribute__((format(printf, 4, 5)));
static void refuse(struct turn *t, const struct check_ask *a, enum fail_code code,
                   const char *format, ...)
{
    struct failed answer = {.code = code};
    struct arena mem = {0};
    struct buf out = {0};
    va_list args;

    va_start(args, format);
    answer.text = wire_text_format(&mem, FAILED_TEXT_MAX, format, args);
    va_end(args);
    failed_encode(&out, &answer);
    reply(t, a, WIRE_FAILED, buf_bytes(&out));
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* If no check could run, the whole request fails with the first problem. */
static void answer(struct turn *t, const struct check_ask *a)
{
    struct check_results answer = {.results = a->results, .results_n = a->count};
    struct buf out = {0};
    uint32_t k = 0;

    while (k < a->count && a->results[k].problem.len)
        k++;
    if (k == a->count) {
        refuse(t, a, a->targets[0].code, BYTES_FMT, BYTES_ARG(a->results[0].problem));
    } else {
        check_results_encode(&out, &answer);
        reply(t, a, WIRE_CHECK_RESULTS, buf_bytes(&out));
    }
    buf_deinit(&out);
}

static void ended(struct check_ask *a, uint32_t k)
{
    a->targets[k].number = 0;
    a->left--;
}

static void problem(struct check_ask *a, uint32_t k, enum fail_code code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
static void problem(struct check_ask *a, uint32_t k, enum fail_code code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    a->results[k].problem = wire_text_format(&a->mem, CHECK_RESULT_PROBLEM_MAX, format, args);
    va_end(args);
    a->targets[k].code = code;
    ended(a, k);
}

/* Responds to the completed requests in arrival order, and frees them. */
static void answer_ended(struct check_asks *asks, struct turn *t)
{
    uint32_t kept = 0;

    for (uint32_t k = 0; k < asks->count; k++) {
        if (asks->items[k].left) {
            asks->items[kept++] = asks->items[k];
            continue;
        }
        answer(t, &asks->items[k]);
        arena_deinit(&asks->items[k].mem);
    }
    asks->count = kept;
}

/* ---- starting checks ---- */

static void check_here(struct locals *locals, struct context *c, struct turn *t,
                       struct check_ask *a, uint32_t k)
{
    struct check_result *result = &a->results[k];
    struct local *i = local_find(locals, &result->instance);

    if (!i || i->phase != PHASE_UP)
        problem(a, k, FAIL_CODE_REJECTED, "it does not run here now: " BYTES_FMT,
                BYTES_ARG(i ? buf_bytes(&i->reason) : bytes_str("it is gone")));
    else if (i->spec->check.kind == CHECK_KIND_NONE)
        problem(a, k, FAIL_CODE_REJECTED,
                BYTES_FMT " has no check: it is healthy while its process runs",
                BYTES_ARG(i->spec->name));
    else if (i->starts_up)
        problem(a, k, FAIL_CODE_REJECTED, "it has not passed its startup check yet");
    else
        a->targets[k].number = checking_now(c, t, i, &result->shared);
}

/* The check's timeout, plus the time to detect a lost result, plus the round trip. */
static kith_time patience(struct context *c, const struct instance *i)
{
    const struct service_spec *spec = service_spec(&c->catalog, i->service);
    static const struct check_spec unknown;

    return health_timeout_ms(spec ? &spec->check : &unknown) * KITH_MS + HEALTH_LOST +
           CHECK_NOW_WAY;
}

static void hand_on(struct check_asks *check_asks, struct context *c, struct turn *t,
                    const struct incoming *in, struct check_ask *a, uint32_t k,
                    const struct instance *i)
{
    struct check_result *result = &a->results[k];
    struct check_target *target = &a->targets[k];
    const struct member *m = members_get(c->catalog.members, &result->node);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct ulid_text id = ulid_text(&result->instance);
    struct check_now one = {.what = bytes_str(id.s)};
    struct buf inner = {0}, out = {0};

    if (!uri.len || !node_lives(&c->catalog, &result->node)) {
        problem(a, k, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", is unreachable",
                BYTES_ARG(result->node_name));
        return;
    }
    check_now_encode(&inner, &one);
    struct forward request = {
        .kind = WIRE_CHECK_NOW,
        .payload = buf_bytes(&inner),
        .principal_kind = in->who.kind,
        .principal_name = wire_text_clip(in->who.name, FORWARD_PRINCIPAL_NAME_MAX),
    };

    target->number = CHECK_NOW_FIRST + ++check_asks->last;
    target->until_us = t->now_us + patience(c, i);
    forward_encode(&out, &request);
    post_send(t->post, t->out, uri, WIRE_FORWARD, buf_bytes(&out), target->number);
    buf_deinit(&inner);
    buf_deinit(&out);
}

static void begin(struct locals *locals, struct check_asks *check_asks, struct context *c,
                  struct turn *t, const struct incoming *in, struct check_ask *a,
                  const struct instance *i)
{
    uint32_t k = a->count++;
    const struct ulid *node = instance_node(i);

    a->left++;
    a->results[k] = (struct check_result){
        .instance = *instance_id(i),
        .service = arena_bytes(&a->mem, i->service->row.name),
        .node = *node,
        .node_name = arena_bytes(&a->mem, node_name(&c->catalog, node)),
        .state = i->state,
    };
    if (ulid_equal(node, &c->self))
        check_here(locals, c, t, a, k);
    else if (a->forwarded) /* no second hop */
        problem(a, k, FAIL_CODE_NOT_FOUND, "it is not on the host that was asked");
    else
        hand_on(check_asks, c, t, in, a, k, i);
}

/* ---- resolving the targets ---- */

static uint32_t count_placed(const struct context *c, const struct service *s)
{
    uint32_t count = 0;
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s))
        count += instance_placed(&c->catalog, i);
    return count;
}

/* Fails a request whose name matches no service or instance that Kith runs. */
static void refuse_unknown(const struct endpoint_set *ep, const struct context *c, struct turn *t,
                           const struct check_ask *a, struct bytes what)
{
    struct ulid id = registrar_id(what);
    struct arena mem = {0};

    if (registrations_any(ep, c, what) || registrations_find(ep, c, &id))
        refuse(t, a, FAIL_CODE_REJECTED,
               BYTES_FMT
               " is registered, not run by Kith: the client that registered it reports its health",
               BYTES_ARG(what));
    else
        refuse(t, a, FAIL_CODE_NOT_FOUND, "%s", find_instance_failure(c, what, &mem));
    arena_deinit(&mem);
}

/* Returns the number of instances to check, or 0 after failing the request. */
static uint32_t targets_of(const struct endpoint_set *ep, const struct check_asks *check_asks,
                           const struct context *c, struct turn *t, const struct check_ask *a,
                           struct bytes what)
{
    const struct service *s = catalog_find(&c->catalog, what);
    uint32_t count = s ? count_placed(c, s) : find_instance(c, what) != NULL;

    if (!s && count == 0)
        refuse_unknown(ep, c, t, a, what);
    else if (count == 0)
        refuse(t, a, FAIL_CODE_REJECTED, "no instance of " BYTES_FMT " is placed anywhere",
               BYTES_ARG(what));
    else if (count > CHECK_TARGETS_MAX)
        refuse(t, a, FAIL_CODE_REJECTED,
               BYTES_FMT
               " has %u instances, and at most %u can be checked together: name one by its id",
               BYTES_ARG(what), count, CHECK_TARGETS_MAX);
    else if (check_asks->count == CHECK_ASKS_MAX)
        refuse(t, a, FAIL_CODE_BUSY, "too many checks are pending: try again");
    else
        return count;
    return 0;
}

static void ask(struct locals *locals, struct check_asks *asks, struct context *c, struct turn *t,
                const struct incoming *in, const struct check_ask *who, struct bytes what,
                uint32_t count)
{
    const struct service *s = catalog_find(&c->catalog, what);
    struct instance *i;

    if (!asks->items) {
        asks->items = mem_alloc(CHECK_ASKS_MAX * sizeof(*asks->items));
        asks->last = forwarding_first(t);
    }
    struct check_ask *a = &asks->items[asks->count++];

    *a = *who;
    a->targets = arena_array(&a->mem, count, sizeof(*a->targets));
    a->results = arena_array(&a->mem, count, sizeof(*a->results));
    if (!s)
        begin(locals, asks, c, t, in, a, find_instance(c, what));
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_placed(&c->catalog, i))
            begin(locals, asks, c, t, in, a, i);
    }
    answer_ended(asks, t);
    c->dirty = true; /* recompute the deadline */
}

void check_now_ask(struct control *c, struct turn *t, const struct incoming *in, bool forwarded)
{
    struct check_ask who = {
        .route = in->route, .correlation = in->envelope->correlation, .forwarded = forwarded};
    struct check_now request;
    struct arena mem = {0};
    struct wire_error err;
    uint32_t count;

    if (check_now_decode(&request, in->payload, &mem, &err))
        refuse(t, &who, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if ((count = targets_of(&c->endpoints, &c->check_asks, &c->context, t, &who,
                                 request.what)) > 0)
        ask(&c->locals, &c->check_asks, &c->context, t, in, &who, request.what, count);
    arena_deinit(&mem);
}

/* ---- results ---- */

void check_now_checked(struct locals *locals, struct check_asks *check_asks, struct turn *t,
                       const struct event_checked *e)
{
    const struct local *i = local_find(locals, &e->instance);

    for (uint32_t k = 0; i && k < check_asks->count; k++) {
        struct check_ask *a = &check_asks->items[k];

        for (uint32_t n = 0; n < a->count; n++) {
            struct check_result *result = &a->results[n];

            if (a->targets[n].number != e->number || !ulid_equal(&result->instance, &e->instance))
                continue;
            result->ok = e->ok;
            result->state = i->state;
            result->output = wire_text_make(&a->mem, e->text, CHECK_RESULT_OUTPUT_MAX);
            result->took_us = e->took_us > 0 ? (uint64_t)e->took_us : 0;
            ended(a, n);
        }
    }
    answer_ended(check_asks, t);
}

static void take(struct check_ask *a, uint32_t k, const struct forwarded *answer)
{
    struct check_result *result = &a->results[k];
    struct check_results said;
    struct failed failed;
    struct arena mem = {0};
    struct wire_error err;

    if (answer->kind == WIRE_FAILED && !failed_decode(&failed, answer->payload, &mem, &err)) {
        problem(a, k, failed.code, BYTES_FMT, BYTES_ARG(failed.text));
    } else if (answer->kind == WIRE_CHECK_RESULTS &&
               !check_results_decode(&said, answer->payload, &mem, &err) && said.results_n == 1 &&
               ulid_equal(&said.results[0].instance, &result->instance)) {
        result->ok = said.results[0].ok;
        result->state = said.results[0].state;
        result->output = arena_bytes(&a->mem, said.results[0].output);
        result->took_us = said.results[0].took_us;
        result->shared = said.results[0].shared;
        ended(a, k);
    } else {
        problem(a, k, FAIL_CODE_NOT_READY, "its host's response cannot be decoded");
    }
    arena_deinit(&mem);
}

static void take_for(struct check_ask *a, const struct incoming *in, const struct forwarded *answer)
{
    for (uint32_t k = 0; k < a->count; k++) {
        if (a->targets[k].number == in->envelope->correlation &&
            ulid_equal(&a->results[k].node, &in->who.id))
            take(a, k, answer);
    }
}

bool check_now_forwarded(struct check_asks *check_asks, struct turn *t, const struct incoming *in)
{
    struct forwarded answer;
    struct arena mem = {0};
    struct wire_error err;

    if (in->envelope->correlation < CHECK_NOW_FIRST)
        return false;
    if (in->who.kind == PRINCIPAL_KIND_NODE &&
        forwarded_decode(&answer, in->payload, &mem, &err) == 0) {
        for (uint32_t k = 0; k < check_asks->count; k++)
            take_for(&check_asks->items[k], in, &answer);
        answer_ended(check_asks, t);
    }
    arena_deinit(&mem);
    return true;
}

/* ---- timeouts ---- */

static void settle_here(const struct locals *locals, struct check_ask *a, uint32_t k)
{
    const struct local *i = local_find(locals, &a->results[k].instance);

    if (!i || i->phase != PHASE_UP)
        problem(a, k, FAIL_CODE_REJECTED, "it was stopped, or exited, before its check finished");
    else if (!i->health.asked || i->health.number != a->targets[k].number)
        problem(a, k, FAIL_CODE_NOT_READY, "the result of its check was lost: try again");
}

static kith_time settle_there(const struct context *c, const struct turn *t, struct check_ask *a,
                              uint32_t k)
{
    struct bytes name = a->results[k].node_name;

    if (!node_lives(&c->catalog, &a->results[k].node))
        problem(a, k, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", is gone", BYTES_ARG(name));
    else if (t->now_us >= a->targets[k].until_us)
        problem(a, k, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", did not respond in time",
                BYTES_ARG(name));
    else
        return a->targets[k].until_us;
    return KITH_NEVER;
}

kith_time check_now_settle(struct locals *locals, struct check_asks *check_asks, struct context *c,
                           struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (uint32_t n = 0; n < check_asks->count; n++) {
        struct check_ask *a = &check_asks->items[n];

        for (uint32_t k = 0; k < a->count; k++) {
            if (!a->targets[k].number)
                continue;
            if (ulid_equal(&a->results[k].node, &c->self))
                settle_here(locals, a, k);
            else
                at_us = kith_time_min(at_us, settle_there(c, t, a, k));
        }
    }
    answer_ended(check_asks, t);
    return at_us;
}
