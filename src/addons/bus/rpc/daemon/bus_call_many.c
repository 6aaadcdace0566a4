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
    kith_time checked_us;
    size_t inflight_n;
};

static void post_step(struct graph_run *run, const struct call_step *s)
{
    struct buf text = {0};

    json_exact_write(&text, s->arguments, JSON_COMPACT);
    call_watch_on_sent(&run->watches[s->index], caller_may_repeat(run->caller, s->function),
                       clock_now_us());
    caller_post(run->caller, s->function, buf_cstr(&text), run->caller->last_token + s->index + 1);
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

/* Sends a call, unless the bus is unreachable, its arguments are invalid, or its result is cached. */
static void start_call(struct graph_run *run, const struct call_step *s)
{
    struct known_function *known = function_book_find(&run->caller->book, bytes_str(s->function));
    struct bytes result = {0};
    struct buf why = {0};

    if (!run->caller->bus.nats) {
        call_graph_on_failure(run->graph, s->index, "no server of the message bus can be reached");
    } else if (known && !function_check_input(known, s->arguments, &why)) {
        call_graph_on_failure(run->graph, s->index, buf_cstr(&why));
    } else if (known && known->spec.pure &&
               (result = call_cache_get(run->caller->cache, s->function,
                                        (const char *)known->spec.version.data, s->arguments))
                   .len) {
        complete_call(run, s, result);
    } else {
        run->steps[s->index] = *s;
        run->watches[s->index] = (struct call_watch){0};
        run->inflight_n++;
        post_step(run, s);
    }
    buf_deinit(&why);
}

static void on_response(struct graph_run *run, const struct call_step *s,
                        const struct nats_frame *f)
{
    const struct known_function *known =
        function_book_find(&run->caller->book, bytes_str(s->function));
    struct buf why = {0};

    run->inflight_n--;
    if (caller_is_refused(run->caller, s->function, f, &why)) {
        call_graph_on_failure(run->graph, s->index, buf_cstr(&why));
    } else {
        if (known && known->spec.pure)
            call_cache_put(run->caller->cache, s->function, (const char *)known->spec.version.data,
                           s->arguments, f->payload);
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
        if (caller_may_repeat(run->caller, s->function)) {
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
    else if (caller_should_retry(run->caller, run->steps[i].function, f))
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

int caller_call_many(struct caller *c, const json_t *request, json_t **ret)
{
    struct buf why = {0};

    if (!c->bus.nats || bus_authorize_calls(&c->bus, request))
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
