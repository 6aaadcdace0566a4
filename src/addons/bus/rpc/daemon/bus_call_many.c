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
    struct caller *c;
    struct call_graph *graph;
    struct call_step steps[CALL_GRAPH_MAX]; /* Calls in flight, by number. */
    struct call_watch watches[CALL_GRAPH_MAX];
    kith_time checked_us;
    size_t waiting;
};

static void post_step(struct graph_run *m, const struct call_step *s)
{
    struct buf text = {0};

    json_exact_write(&text, s->arguments, JSON_COMPACT);
    call_watch_sent(&m->watches[s->number], caller_may_repeat(m->c, s->function), clock_now_us());
    caller_post(m->c, s->function, buf_cstr(&text), m->c->tokens + s->number + 1);
    buf_deinit(&text);
}

static void complete_call(struct graph_run *m, const struct call_step *s, struct bytes text)
{
    json_t *result = json_exact_read(text, 0, /* error= */ NULL);

    if (result)
        call_graph_done(m->graph, s->number, result);
    else
        call_graph_failed(m->graph, s->number, "its result is not JSON");
}

/* Sends a call, unless its arguments are invalid or its result is cached. */
static void start_call(struct graph_run *m, const struct call_step *s)
{
    struct known_function *known = function_book_find(&m->c->book, bytes_str(s->function));
    struct bytes result = {0};
    struct buf why = {0};

    if (!m->c->bus.nats) {
        call_graph_failed(m->graph, s->number, "no server of the message bus can be reached");
    } else if (known && !function_check_input(known, s->arguments, &why)) {
        call_graph_failed(m->graph, s->number, buf_cstr(&why));
    } else if (known && known->spec.pure &&
               (result = call_cache_get(m->c->cache, s->function,
                                        (const char *)known->spec.version.data, s->arguments))
                   .len) {
        complete_call(m, s, result);
    } else {
        m->steps[s->number] = *s;
        m->watches[s->number] = (struct call_watch){0};
        m->waiting++;
        post_step(m, s);
    }
    buf_deinit(&why);
}

static void on_response(struct graph_run *m, const struct call_step *s, const struct nats_frame *f)
{
    const struct known_function *known = function_book_find(&m->c->book, bytes_str(s->function));
    struct buf why = {0};

    m->waiting--;
    if (caller_is_refused(m->c, s->function, f, &why)) {
        call_graph_failed(m->graph, s->number, buf_cstr(&why));
    } else {
        if (known && known->spec.pure)
            call_cache_put(m->c->cache, s->function, (const char *)known->spec.version.data,
                           s->arguments, f->payload);
        complete_call(m, s, f->payload);
    }
    m->steps[s->number].function = NULL;
    buf_deinit(&why);
}

/* Fails all calls in flight. */
static void fail_all(struct graph_run *m, const char *why)
{
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++) {
        if (m->steps[i].function)
            call_graph_failed(m->graph, i, why);
        m->steps[i].function = NULL;
    }
    m->waiting = 0;
}

/* Retries lost calls that are repeatable, and fails the others. */
static void repeat_lost(struct graph_run *m, kith_time now_us, const char *why)
{
    m->checked_us = now_us;
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++) {
        struct call_step *s = &m->steps[i];

        if (!s->function || now_us < m->watches[i].lost_us)
            continue;
        if (caller_may_repeat(m->c, s->function)) {
            post_step(m, s);
            continue;
        }
        call_graph_failed(m->graph, i, why);
        s->function = NULL;
        m->waiting--;
    }
}

static void on_frame(struct graph_run *m, const struct nats_frame *f, kith_time now_us)
{
    uint64_t token;
    bool is_response = nats_token(m->c->bus.nats, f, &token);

    if ((!is_response && !caller_is_heartbeat(m->c->bus.nats, f, &token)) ||
        token <= m->c->tokens || token > m->c->tokens + CALL_GRAPH_MAX ||
        !m->steps[token - m->c->tokens - 1].function)
        return;
    size_t i = token - m->c->tokens - 1;

    if (!is_response)
        call_watch_heartbeat(&m->watches[i], now_us);
    else if (caller_should_retry(m->c, m->steps[i].function, f))
        call_watch_retry_soon(&m->watches[i], now_us);
    else
        on_response(m, &m->steps[i], f);
}

/* The caller's server is lost, and with it the responses to all calls in flight. */
static void reconnect_and_retry(struct graph_run *m)
{
    if (clock_now_us() >= m->c->until_us || caller_reconnect(m->c)) {
        fail_all(m, "the connection to the message bus was lost; the call may have completed");
        return;
    }
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++)
        m->watches[i] = (struct call_watch){0};
    repeat_lost(m, clock_now_us(),
                "its server of the message bus was lost; the call may have completed");
}

static void run_graph(struct graph_run *m)
{
    struct call_step s;
    struct nats_frame f;

    m->checked_us = clock_now_us();
    for (;;) {
        while (call_graph_next(m->graph, &s))
            start_call(m, &s);
        if (!m->waiting)
            return;
        int r =
            nats_next(m->c->bus.nats, &f, kith_time_min(m->c->until_us, m->checked_us + KITH_SEC));
        kith_time now_us = clock_now_us();

        if (r == NATS_LOST)
            reconnect_and_retry(m);
        else if (r == NATS_TIMEOUT && now_us >= m->c->until_us)
            fail_all(m, "no answer in time");
        else if (r == 0)
            on_frame(m, &f, now_us);
        if (now_us - m->checked_us >= KITH_SEC)
            repeat_lost(m, now_us, CALLER_GONE);
    }
}

int caller_call_many(struct caller *c, const json_t *request, json_t **ret)
{
    struct buf why = {0};

    if (!c->bus.nats || bus_need_calls(&c->bus, request))
        return KITH_FAILED;
    struct call_graph *graph = call_graph_new(request, &why);

    if (!graph) {
        int status = kith_usage_error("%s", buf_cstr(&why));

        buf_deinit(&why);
        return status;
    }
    struct graph_run *m = mem_alloc(sizeof(*m)); /* too large for the stack */

    m->c = c;
    m->graph = graph;
    if (!c->cache)
        c->cache = call_cache_new(CACHE_BYTES);
    run_graph(m);
    c->tokens += CALL_GRAPH_MAX; /* a late response must not match a call of the next request */
    *ret = call_graph_response(graph);
    call_graph_free(graph);
    mem_free(m);
    return KITH_DONE;
}
