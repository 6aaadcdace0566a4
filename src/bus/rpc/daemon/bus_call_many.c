/* `kith call many`: functions that need each other's results. */
#include "base/mem.h"
#include "bus/rpc/call_cache.h"
#include "bus/rpc/call_graph.h"
#include "bus/rpc/daemon/bus_caller.h"
#include "cmd/kith/kith.h"
#include "cmd/kith/object.h"
#include "jsonschema/json_exact.h"
#include "view/view_yaml.h"

#include <stdio.h>
#include <stdlib.h>

#define CACHE_BYTES (16u << 20) /* of what one request asks for twice */

struct many {
    struct caller c;
    struct call_graph *graph;
    struct call_cache *cache;
    struct call_step steps[CALL_GRAPH_MAX]; /* by number: what was asked */
    struct call_watch watches[CALL_GRAPH_MAX];
    kith_time looked_us;
    size_t waiting;
    uint64_t tokens; /* of former requests: an answer to one of them may come still */
};

static void post_step(struct many *m, const struct call_step *s)
{
    struct buf text = {0};

    json_exact_write(&text, s->arguments, JSON_COMPACT);
    call_watch_sent(&m->watches[s->number], caller_may_repeat(&m->c, s->function), clock_now_us());
    caller_post(&m->c, s->function, buf_cstr(&text), m->tokens + s->number + 1);
    buf_deinit(&text);
}

static void take_result(struct many *m, const struct call_step *s, struct bytes text)
{
    json_t *result = json_exact_read(text, 0, /* error= */ NULL);

    if (result)
        call_graph_done(m->graph, s->number, result);
    else
        call_graph_failed(m->graph, s->number, "its result is not JSON");
}

/* Makes it, unless it cannot be right, or its result is known already. */
static void make(struct many *m, const struct call_step *s)
{
    struct known_function *known = function_book_find(&m->c.book, bytes_str(s->function));
    struct bytes result = {0};
    struct buf why = {0};

    if (!m->c.bus.nats) {
        call_graph_failed(m->graph, s->number, "no server of the message bus can be reached");
    } else if (known && !function_takes(known, s->arguments, &why)) {
        call_graph_failed(m->graph, s->number, buf_cstr(&why));
    } else if (known && known->spec.pure &&
               (result = call_cache_get(m->cache, s->function,
                                        (const char *)known->spec.version.data, s->arguments))
                   .len) {
        take_result(m, s, result);
    } else {
        m->steps[s->number] = *s;
        m->watches[s->number] = (struct call_watch){0};
        m->waiting++;
        post_step(m, s);
    }
    buf_deinit(&why);
}

static void take(struct many *m, const struct call_step *s, const struct nats_frame *f)
{
    const struct known_function *known = function_book_find(&m->c.book, bytes_str(s->function));
    struct buf why = {0};

    m->waiting--;
    if (caller_is_refused(&m->c, s->function, f, &why)) {
        call_graph_failed(m->graph, s->number, buf_cstr(&why));
    } else {
        if (known && known->spec.pure)
            call_cache_put(m->cache, s->function, (const char *)known->spec.version.data,
                           s->arguments, f->payload);
        take_result(m, s, f->payload);
    }
    m->steps[s->number].function = NULL;
    buf_deinit(&why);
}

/* None of those that are out will be answered. */
static void give_up(struct many *m, const char *why)
{
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++) {
        if (m->steps[i].function)
            call_graph_failed(m->graph, i, why);
        m->steps[i].function = NULL;
    }
    m->waiting = 0;
}

/* Calls that count as lost are made again where that does no harm; else they have failed. */
static void repeat_lost(struct many *m, kith_time now_us, const char *why)
{
    m->looked_us = now_us;
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++) {
        struct call_step *s = &m->steps[i];

        if (!s->function || now_us < m->watches[i].lost_us)
            continue;
        if (caller_may_repeat(&m->c, s->function)) {
            post_step(m, s);
            continue;
        }
        call_graph_failed(m->graph, i, why);
        s->function = NULL;
        m->waiting--;
    }
}

static void take_frame(struct many *m, const struct nats_frame *f, kith_time now_us)
{
    uint64_t token;
    bool answers = nats_token(m->c.bus.nats, f, &token);

    if ((!answers && !caller_is_sign(m->c.bus.nats, f, &token)) || token <= m->tokens ||
        token > m->tokens + CALL_GRAPH_MAX || !m->steps[token - m->tokens - 1].function)
        return;
    size_t i = token - m->tokens - 1;

    if (!answers)
        call_watch_heard(&m->watches[i], now_us);
    else if (caller_is_early(&m->c, m->steps[i].function, f))
        call_watch_early(&m->watches[i], now_us);
    else
        take(m, &m->steps[i], f);
}

/* The caller's own server is lost, and with it the answers to all calls that are out. */
static void move(struct many *m)
{
    if (clock_now_us() >= m->c.until_us || caller_move(&m->c)) {
        give_up(m, "the connection to the message bus was lost; the call may have completed");
        return;
    }
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++)
        m->watches[i] = (struct call_watch){0};
    repeat_lost(m, clock_now_us(),
                "its server of the message bus was lost; the call may have completed");
}

static void run(struct many *m)
{
    struct call_step s;
    struct nats_frame f;

    m->looked_us = clock_now_us();
    for (;;) {
        while (call_graph_next(m->graph, &s))
            make(m, &s);
        if (!m->waiting)
            return;
        int r = nats_next(m->c.bus.nats, &f, kith_time_min(m->c.until_us, m->looked_us + KITH_SEC));
        kith_time now_us = clock_now_us();

        if (r == NATS_LOST)
            move(m);
        else if (r == NATS_LATE && now_us >= m->c.until_us)
            give_up(m, "no answer in time");
        else if (r == 0)
            take_frame(m, &f, now_us);
        if (now_us - m->looked_us >= KITH_SEC)
            repeat_lost(m, now_us, CALLER_GONE);
    }
}

/* KITH_FAILED: a call of it has. */
static int answer_request(struct many *m, struct kith *k, const json_t *request, bool line)
{
    struct buf why = {0};

    if (!m->c.bus.nats || bus_need_calls(&m->c.bus, request))
        return KITH_FAILED;
    m->graph = call_graph_new(request, &why);
    if (!m->graph) {
        int status = kith_usage(k, "%s", buf_cstr(&why));

        buf_deinit(&why);
        return status;
    }
    run(m);
    m->tokens += CALL_GRAPH_MAX;
    json_t *answer = call_graph_answer(m->graph);
    int status = json_object_get(answer, "failed") ? KITH_FAILED : KITH_DONE;

    call_graph_free(m->graph);
    if (line) {
        view_json_write(&k->out, answer, JSON_COMPACT);
        buf_byte(&k->out, '\n');
        json_decref(answer);
    } else {
        k->args.format = k->args.format == VIEW_YAML ? VIEW_YAML : VIEW_JSON;
        object_show(k, answer);
    }
    int printed = kith_print(k);

    return status ? status : printed;
}

/* Each line of standard input is a request, answered in a line before the next one is read. */
static int answer_lines(struct many *m, struct kith *k)
{
    int status = KITH_DONE, one;
    char *line = NULL;
    size_t size = 0;
    ssize_t len;

    while ((len = getline(&line, &size, stdin)) > 0) {
        json_t *request = caller_parse(k, line, (size_t)len);

        caller_renew(&m->c);
        one = request ? answer_request(m, k, request, /* line= */ true) : KITH_USAGE;
        status = one ? one : status;
        json_decref(request);
        if (one == KITH_USAGE || !m->c.bus.nats)
            break;
    }
    free(line);
    return status;
}

int bus_call_many(struct kith *k)
{
    bool lines = args_has(&k->args, FLAG_LINES);
    struct many *m = mem_alloc(sizeof(*m)); /* too large for the stack */
    struct buf input = {0};
    json_t *request = NULL;
    int status =
        lines ? KITH_DONE : caller_read_input(&input, kith_word(k, 0) ? kith_word(k, 0) : "-");

    if (status == KITH_DONE && !lines) {
        request = caller_parse(k, buf_cstr(&input), input.len);
        status = request ? KITH_DONE : KITH_USAGE;
    }
    if (status == KITH_DONE)
        status = caller_open(&m->c, k);
    m->cache = call_cache_new(CACHE_BYTES);
    if (status == KITH_DONE)
        status = lines ? answer_lines(m, k) : answer_request(m, k, request, /* line= */ false);
    json_decref(request);
    buf_deinit(&input);
    call_cache_free(m->cache);
    caller_close(&m->c);
    mem_free(m);
    return status;
}
