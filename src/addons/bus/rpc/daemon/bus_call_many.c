/* caller_call_many(): calls that depend on each other's results. */
#include "addons/bus/rpc/call_cache.h"
#include "addons/bus/rpc/call_graph.h"
#include "addons/bus/rpc/daemon/bus_caller.h"
#include "lib/base/mem.h"
#include "lib/jsonschema/json_exact.h"

#include <stdio.h>
#include <stdlib.h>

#define CACHE_BYTES (16u << 20) /* Cache for repeated calls of pure functions. */

struct graph_run {
    struct caller *caller;
    struct call_graph *graph;
    struct call_step steps[CALL_GRAPH_MAX]; /* Calls in flight, by number. */
    struct call_watch watches[CALL_GRAPH_MAX];
    struct call_route routes[CALL_GRAPH_MAX];
    kith_time sent_us[CALL_GRAPH_MAX];
    kith_time checked_us;
    size_t inflight_n;
};

static void post_step(struct graph_run *run, const struct call_step *s)
{
    struct buf text = {0};

    json_exact_write(&text, s->arguments, JSON_COMPACT);
    run->sent_us[s->index] = clock_now_us();
    call_watch_on_sent(&run->watches[s->index], function_may_repeat(run->routes[s->index].function),
                       run->sent_us[s->index]);
    caller_post(run->caller, &run->routes[s->index], buf_bytes(&text),
                run->caller->last_token + s->index + 1);
    buf_deinit(&text);
}

static void complete_call(struct graph_run *run, const struct call_step *s, struct bytes text)
{
    json_t *result = json_exact_read(text, 0, /* error= */ NULL);

    if (result)
        call_graph_on_result(run->graph, s->index, result);
    else
        call_graph_on_failure(run->graph, s->index, "its result is not JSON");
}

static void post_first_attempt(struct graph_run *run, const struct call_step *s)
{
    run->watches[s->index] = (struct call_watch){0};
    post_step(run, s);
}

/* Returns false with the reason in *why if the call cannot be made. */
static bool route_step(struct caller *c, const struct call_step *s, struct call_route *ret,
                       struct buf *why)
{
    bool found = call_route_first(ret, &c->book, bytes_str(s->function), why);
    struct known_function *known = ret->function;

    c->uses_versions |= ret->target.range.len || (known && known->spec.pure);
    if (!known)
        return found;
    if (!known->spec.input_type.len && !known->spec.output_type.len)
        return function_check_input(known, s->arguments, why);
    buf_str(why, "only functions of JSON can be chained: use `kith bus call`");
    return false;
}

static struct call_key cache_key_of(const struct call_route *route, const struct call_step *s)
{
    return (struct call_key){.function = &route->function->spec, .arguments = s->arguments};
}

/* Sends a call, unless the bus is unreachable, the call is invalid, or its result is cached. */
static void start_call(struct graph_run *run, const struct call_step *s)
{
    struct call_route *route = &run->routes[s->index];
    struct bytes result;
    struct buf why = {0};

    if (!run->caller->bus.nats) {
        call_graph_on_failure(run->graph, s->index, "no server of the message bus can be reached");
    } else if (!route_step(run->caller, s, route, &why)) {
        call_graph_on_failure(run->graph, s->index, buf_cstr(&why));
    } else if (route->function && route->function->spec.pure &&
               call_cache_get(run->caller->cache, cache_key_of(route, s), &result)) {
        complete_call(run, s, result);
    } else {
        run->steps[s->index] = *s;
        run->inflight_n++;
        post_first_attempt(run, s);
    }
    buf_deinit(&why);
}

/* During an update, an instance of the previous version may respond. */
static bool is_cacheable(const struct known_function *expected, const struct nats_frame *f)
{
    struct bytes version = nats_frame_header(nats_frame_lines(f->headers), BUS_VERSION);

    return expected && expected->spec.pure &&
           (!version.len || bytes_equal(version, expected->spec.version));
}

static void on_response(struct graph_run *run, const struct call_step *s,
                        const struct nats_frame *f)
{
    const struct call_route *route = &run->routes[s->index];
    struct buf why = {0};

    run->inflight_n--;
    if (caller_is_refused(route, f, &why)) {
        call_graph_on_failure(run->graph, s->index, buf_cstr(&why));
    } else {
        if (is_cacheable(route->function, f))
            call_cache_put(run->caller->cache, cache_key_of(route, s), f->payload,
                           clock_now_us() - run->sent_us[s->index]);
        complete_call(run, s, f->payload);
    }
    run->steps[s->index].function = NULL;
    buf_deinit(&why);
}

/* Fails all calls in flight. */
static void fail_all(struct graph_run *run, const char *why)
{
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++) {
        if (run->steps[i].function)
            call_graph_on_failure(run->graph, i, why);
        run->steps[i].function = NULL;
    }
    run->inflight_n = 0;
}

/* Retries lost calls that are repeatable, and fails the others. */
static void retry_lost_calls(struct graph_run *run, kith_time now_us, const char *why)
{
    run->checked_us = now_us;
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++) {
        struct call_step *s = &run->steps[i];

        if (!s->function || now_us < run->watches[i].lost_us)
            continue;
        if (function_may_repeat(run->routes[i].function)) {
            post_step(run, s);
            continue;
        }
        call_graph_on_failure(run->graph, i, why);
        s->function = NULL;
        run->inflight_n--;
    }
}

static void on_frame(struct graph_run *run, const struct nats_frame *f, kith_time now_us)
{
    uint64_t token;
    bool is_response = nats_parse_token(run->caller->bus.nats, f, &token);

    if ((!is_response && !caller_is_heartbeat(run->caller->bus.nats, f, &token)) ||
        token <= run->caller->last_token || token > run->caller->last_token + CALL_GRAPH_MAX ||
        !run->steps[token - run->caller->last_token - 1].function)
        return;
    size_t i = token - run->caller->last_token - 1;

    if (!is_response)
        call_watch_on_heartbeat(&run->watches[i], now_us);
    else if (caller_should_reroute(run->caller, &run->routes[i], f))
        post_first_attempt(run, &run->steps[i]);
    else if (caller_should_retry(run->caller, &run->routes[i], f))
        call_watch_retry_soon(&run->watches[i], now_us);
    else
        on_response(run, &run->steps[i], f);
}

/* The caller's server is lost, and with it the responses to all calls in flight. */
static void reconnect_and_retry(struct graph_run *run)
{
    if (clock_now_us() >= run->caller->deadline_us || caller_reconnect(run->caller)) {
        fail_all(run, "the connection to the message bus was lost; the call may have completed");
        return;
    }
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++)
        run->watches[i] = (struct call_watch){0};
    retry_lost_calls(run, clock_now_us(),
                     "its server of the message bus was lost; the call may have completed");
}

static void run_graph(struct graph_run *run)
{
    struct call_step s;
    struct nats_frame f;

    run->checked_us = clock_now_us();
    for (;;) {
        while (call_graph_next(run->graph, &s))
            start_call(run, &s);
        if (!run->inflight_n)
            return;
        int r = nats_next(run->caller->bus.nats, &f,
                          kith_time_min(run->caller->deadline_us, run->checked_us + KITH_SEC));
        kith_time now_us = clock_now_us();

        if (r == NATS_LOST)
            reconnect_and_retry(run);
        else if (r == NATS_TIMEOUT && now_us >= run->caller->deadline_us)
            fail_all(run, "no answer in time");
        else if (r == 0)
            on_frame(run, &f, now_us);
        if (now_us - run->checked_us >= KITH_SEC)
            retry_lost_calls(run, now_us, CALLER_GONE);
    }
}

static int authorize_calls(struct caller *c, const json_t *request)
{
    const json_t *calls = json_object_get(request, "calls");
    int status = KITH_DONE;

    bus_reset_deadline(&c->bus);
    for (size_t i = 0; status == KITH_DONE && i < json_array_size(calls); i++) {
        const json_t *target = json_object_get(json_array_get(calls, i), "call");

        if (json_is_string(target) && !json_exact_token(target).len)
            status = bus_authorize_subject(
                &c->bus, call_target_parse(&c->book, bytes_str(json_string_value(target))).name);
    }
    return status;
}

int caller_call_many(struct caller *c, const json_t *request, json_t **ret)
{
    struct buf why = {0};

    if (!c->bus.nats || authorize_calls(c, request))
        return KITH_FAILED;
    struct call_graph *graph = call_graph_new(request, &why);

    if (!graph) {
        int status = kith_usage_error("%s", buf_cstr(&why));

        buf_deinit(&why);
        return status;
    }
    struct graph_run *run = mem_alloc(sizeof(*run)); /* too large for the stack */

    run->caller = c;
    run->graph = graph;
    if (!c->cache)
        c->cache = call_cache_new(CACHE_BYTES);
    run_graph(run);
    c->last_token += CALL_GRAPH_MAX; /* a late response must not match a call of the next request */
    *ret = call_graph_response(graph);
    call_graph_free(graph);
    mem_free(run);
    return KITH_DONE;
}
