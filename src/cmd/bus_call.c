/* `kith call`: one function, or several that need each other's results. */
#include "base/mem.h"
#include "calls/call_cache.h"
#include "calls/call_graph.h"
#include "calls/function_book.h"
#include "cmd/bus_verbs.h"
#include "cmd/kith_ask.h"
#include "cmd/kith_object.h"
#include "control/catalog/bus.h" /* BUS_ALIVE */
#include "spec/encoding.h"
#include "store/file.h"
#include "view/view_yaml.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INPUT_MAX      (8u << 20)
#define CACHE_BYTES    (16u << 20) /* of what one request asks for twice */
#define NOBODY         503
#define BUS_ALIVE_SIZE 160
#define SILENT_US      (3 * KITH_SEC) /* who worked on a call and is silent so long is gone */
#define GONE           "who worked on it is gone; it may have been done"

struct caller {
    struct bus_link bus;
    struct function_book book;
    kith_time until_us;
    struct buf headers;
    char alive[BUS_ALIVE_SIZE]; /* below it one hears who works on a call; empty: nobody tells */
    uint64_t tokens;
};

/* Whoever was called itself calls others in the time that it has left. */
static kith_time until(struct kith *k)
{
    const char *deadline = getenv("KITH_DEADLINE");
    int64_t left_ms = deadline ? strtoll(deadline, NULL, 10) - ask_wall_ms() : BUS_USUAL_MS;
    int64_t most_ms = ask_timeout_ms(k, BUS_USUAL_MS);

    return ask_now() + (left_ms < most_ms ? left_ms : most_ms) * KITH_MS;
}

static int open_caller(struct caller *c, struct kith *k)
{
    c->until_us = until(k);
    int status = bus_open(&c->bus, k);

    if (status == KITH_DONE && !getenv("KITH_MESSAGES")) /* services cannot ask what there is */
        bus_learn_functions(k, NULL, &c->book);
    if (status == KITH_DONE && !getenv("KITH_MESSAGES_NAME")) { /* nor hear this */
        const char *name = nats_chunks(c->bus.nats);
        char all[BUS_ALIVE_SIZE + 1];

        /* Below the inbox, as the last word of this name is. */
        snprintf(c->alive, sizeof(c->alive), BUS_ALIVE "%.*s", (int)(strrchr(name, '.') + 1 - name),
                 name);
        snprintf(all, sizeof(all), "%s*", c->alive);
        nats_subscribe(c->bus.nats, all, "");
    }
    return status;
}

static void close_caller(struct caller *c)
{
    bus_close(&c->bus);
    function_book_deinit(&c->book);
    buf_deinit(&c->headers);
}

static void post(struct caller *c, const char *function, const char *text, uint64_t token)
{
    kith_time left_us = c->until_us - ask_now();

    buf_reset(&c->headers);
    /* Headers take servers longer than a small payload: the usual time goes without saying. */
    if (left_us > BUS_USUAL_MS * KITH_MS || left_us < (BUS_USUAL_MS - 1000) * KITH_MS)
        buf_printf(&c->headers, BUS_TIMEOUT ": %lld\r\n",
                   (long long)(left_us > 0 ? left_us / KITH_MS : 0));
    nats_post(c->bus.nats,
              (struct nats_message){.subject = bytes_str(function),
                                    .headers = buf_bytes(&c->headers),
                                    .payload = bytes_str(text)},
              token);
}

/* Somebody works on the call with this token. */
static bool is_alive(const struct caller *c, const struct nats_frame *f, uint64_t *token)
{
    struct bytes before = bytes_str(c->alive);

    return before.len && bytes_starts(f->subject, before) &&
           nats_number_read(token,
                            bytes_of(f->subject.data + before.len, f->subject.len - before.len));
}

/* It may be called once more when nobody knows whether it was done. */
static bool may_repeat(const struct caller *c, const char *function)
{
    const struct known_function *known = function_book_find(&c->book, bytes_str(function));

    return known && (known->spec.pure || known->spec.idempotent);
}

/* When a call that is out counts as lost. */
struct watch {
    kith_time lost_us;
    kith_time patience_us; /* for a first word of it */
};

/* Of a call that has just been sent, at first with a zeroed watch. Nobody may take it up, since servers hand requests
 * to a host that has fallen silent, too; or who does never says so, and is slow: hence ever more patience. */
static void watch_sent(struct watch *w, const struct caller *c, const char *function)
{
    w->patience_us = w->patience_us ? 2 * w->patience_us : SILENT_US;
    w->lost_us = may_repeat(c, function) ? ask_now() + w->patience_us : KITH_NEVER;
}

static void watch_heard(struct watch *w, kith_time now_us)
{
    *w = (struct watch){.lost_us = now_us + SILENT_US};
}

/* Why it is no result; false: it is one. */
static bool is_refused(const struct caller *c, const char *function, const struct nats_frame *f,
                       struct buf *why)
{
    struct bytes says = nats_frame_header(nats_frame_lines(f->headers), "Nats-Service-Error");
    const struct known_function *known = function_book_find(&c->book, bytes_str(function));

    if (nats_frame_status(f) == NOBODY && known)
        buf_printf(why, "nobody answers it now: `kith service %s` may say why",
                   (const char *)known->service.data);
    else if (nats_frame_status(f))
        buf_str(why, "nobody answers it: `kith functions` lists what there is");
    else if (says.len)
        buf_append(why, says.data, says.len);
    return why->len > 0;
}

/* ---- one ---- */

static json_t *parse(struct kith *k, const char *text, size_t len)
{
    json_error_t error;
    json_t *ret = json_loadb(text, len, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &error);

    if (!ret)
        kith_usage(k, "that is no JSON: %s, in column %d; in a shell write '{\"a\": 1}'",
                   error.text, error.column);
    return ret;
}

/* A file, or standard input: -. */
static int read_input(struct buf *ret, const char *path)
{
    int r = file_read(ret, strcmp(path, "-") == 0 ? "/dev/stdin" : path, INPUT_MAX);

    if (r == FILE_TOO_LONG)
        return kith_failed("%s is longer than 8 MiB", path);
    encoding_make_plain(ret);
    return r ? kith_failed("cannot read %s", path) : KITH_DONE;
}

static int print_result(struct kith *k, struct bytes text)
{
    if (k->args.format == VIEW_YAML) {
        json_t *result = json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY, NULL);

        object_show(k, result ? result : json_null());
    } else {
        buf_append(&k->out, text.data, text.len);
        buf_byte(&k->out, '\n');
    }
    return kith_print(k);
}

/* 0: an answer; NATS_LATE, also when who worked on it is gone, which *gone says; NATS_LOST. */
static int request(struct caller *c, const char *function, const char *text, struct nats_frame *f,
                   bool *gone)
{
    uint64_t token = ++c->tokens, found;
    struct watch w = {0};

    post(c, function, text, token);
    watch_sent(&w, c, function);
    for (;;) {
        int r = nats_next(c->bus.nats, f, kith_time_min(c->until_us, w.lost_us));

        *gone = r == NATS_LATE && w.lost_us < c->until_us;
        if (*gone && may_repeat(c, function)) {
            post(c, function, text, token);
            watch_sent(&w, c, function);
        } else if (r || (nats_token(c->bus.nats, f, &found) && found == token)) {
            return r;
        } else if (is_alive(c, f, &found) && found == token) {
            watch_heard(&w, ask_now());
        }
    }
}

/* `text` is JSON. */
static int ask_one(struct caller *c, struct kith *k, const char *function, const char *text)
{
    struct nats_frame f;
    struct buf why = {0};
    bool gone;
    int r = request(c, function, text, &f, &gone);
    int status = KITH_DONE;

    if (gone)
        status = kith_failed("%s: " GONE, function);
    else if (r == NATS_LATE)
        status = kith_failed("%s: no answer in time", function);
    else if (r)
        status = kith_failed("%s: the message bus: %s; it may have been done", function,
                             nats_why(c->bus.nats));
    else if (is_refused(c, function, &f, &why))
        status = kith_failed("%s: %s", function, buf_cstr(&why));
    else
        status = print_result(k, f.payload);
    buf_deinit(&why);
    return status;
}

static int call_one(struct caller *c, struct kith *k, const char *function, const char *text)
{
    struct known_function *known = function_book_find(&c->book, bytes_str(function));
    json_t *arguments = parse(k, text, strlen(text));
    struct buf why = {0};
    int status = KITH_USAGE;

    if (arguments && known && !function_takes(known, arguments, &why))
        status = kith_failed("%s: %s", function, buf_cstr(&why));
    else if (arguments)
        status = ask_one(c, k, function, text);
    json_decref(arguments);
    buf_deinit(&why);
    return status;
}

/* A call for each line of standard input, and its result in a line. */
static int call_lines(struct caller *c, struct kith *k, const char *function)
{
    int status = KITH_DONE;
    char *line = NULL;
    size_t size = 0;

    while (status == KITH_DONE && getline(&line, &size, stdin) > 0) {
        line[strcspn(line, "\r\n")] = 0;
        c->until_us = until(k);
        status = call_one(c, k, function, line);
    }
    free(line);
    return status;
}

int bus_call(struct kith *k)
{
    const char *function = kith_word(k, 0), *text = kith_word(k, 1) ? kith_word(k, 1) : "{}";
    bool lines = args_has(&k->args, FLAG_LINES);
    struct caller c = {0};
    struct buf input = {0};

    if (lines && kith_word(k, 1) && strcmp(text, "-") != 0)
        return kith_usage(k, "--lines reads standard input: give no arguments, or -");
    int status = !lines && strcmp(text, "-") == 0 ? read_input(&input, "-") : KITH_DONE;

    if (status == KITH_DONE)
        status = open_caller(&c, k);
    if (status == KITH_DONE)
        status = bus_need_subject(&c.bus, bytes_str(function));
    if (status == KITH_DONE)
        status = lines ? call_lines(&c, k, function)
                       : call_one(&c, k, function, input.len ? buf_cstr(&input) : text);
    buf_deinit(&input);
    close_caller(&c);
    return status;
}

/* ---- several ---- */

struct many {
    struct caller c;
    struct call_graph *graph;
    struct call_cache *cache;
    struct call_step steps[CALL_GRAPH_MAX]; /* by number: what was asked */
    struct watch watches[CALL_GRAPH_MAX];
    kith_time looked_us;
    size_t waiting;
    uint64_t tokens; /* of former requests: an answer to one of them may come still */
};

static void post_step(struct many *m, const struct call_step *s)
{
    char *text = json_dumps(s->arguments, JSON_COMPACT | JSON_ENCODE_ANY);

    watch_sent(&m->watches[s->number], &m->c, s->function);
    post(&m->c, s->function, text, m->tokens + s->number + 1);
    free(text);
}

static void take_result(struct many *m, const struct call_step *s, struct bytes text)
{
    json_error_t error;
    json_t *result = json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY, &error);

    if (result)
        call_graph_done(m->graph, s->number, result);
    else
        call_graph_failed(m->graph, s->number, "its result is no JSON");
}

/* Makes it, unless it cannot be right, or its result is known already. */
static void make(struct many *m, const struct call_step *s)
{
    struct known_function *known = function_book_find(&m->c.book, bytes_str(s->function));
    struct bytes result = {0};
    struct buf why = {0};

    if (known && !function_takes(known, s->arguments, &why)) {
        call_graph_failed(m->graph, s->number, buf_cstr(&why));
    } else if (known && known->spec.pure &&
               (result = call_cache_get(m->cache, s->function,
                                        (const char *)known->spec.version.data, s->arguments))
                   .len) {
        take_result(m, s, result);
    } else {
        m->steps[s->number] = *s;
        m->watches[s->number] = (struct watch){0};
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
    if (is_refused(&m->c, s->function, f, &why)) {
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

/* Calls whose instance has gone silent are made again where that does no harm; else they have failed. */
static void look_for_silent(struct many *m, kith_time now_us)
{
    m->looked_us = now_us;
    for (size_t i = 0; i < CALL_GRAPH_MAX; i++) {
        struct call_step *s = &m->steps[i];

        if (!s->function || now_us < m->watches[i].lost_us)
            continue;
        if (may_repeat(&m->c, s->function)) {
            post_step(m, s);
            continue;
        }
        call_graph_failed(m->graph, i, GONE);
        s->function = NULL;
        m->waiting--;
    }
}

static void take_frame(struct many *m, const struct nats_frame *f, kith_time now_us)
{
    uint64_t token;
    bool answers = nats_token(m->c.bus.nats, f, &token);

    if ((!answers && !is_alive(&m->c, f, &token)) || token <= m->tokens ||
        token > m->tokens + CALL_GRAPH_MAX || !m->steps[token - m->tokens - 1].function)
        return;
    if (answers)
        take(m, &m->steps[token - m->tokens - 1], f);
    else
        watch_heard(&m->watches[token - m->tokens - 1], now_us);
}

static void run(struct many *m)
{
    struct call_step s;
    struct nats_frame f;

    m->looked_us = ask_now();
    for (;;) {
        while (call_graph_next(m->graph, &s))
            make(m, &s);
        if (!m->waiting)
            return;
        int r = nats_next(m->c.bus.nats, &f, kith_time_min(m->c.until_us, m->looked_us + KITH_SEC));
        kith_time now_us = ask_now();

        if (r == NATS_LOST || (r == NATS_LATE && now_us >= m->c.until_us))
            give_up(m, r == NATS_LATE ? "no answer in time" : nats_why(m->c.bus.nats));
        else if (r == 0)
            take_frame(m, &f, now_us);
        if (now_us - m->looked_us >= KITH_SEC)
            look_for_silent(m, now_us);
    }
}

/* KITH_FAILED: a call of it has. */
static int answer_request(struct many *m, struct kith *k, const json_t *request, bool line)
{
    struct buf why = {0};

    if (bus_need_calls(&m->c.bus, request))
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
        json_t *request = parse(k, line, (size_t)len);

        m->c.until_us = until(k);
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
    int status = lines ? KITH_DONE : read_input(&input, kith_word(k, 0) ? kith_word(k, 0) : "-");

    if (status == KITH_DONE && !lines) {
        request = parse(k, buf_cstr(&input), input.len);
        status = request ? KITH_DONE : KITH_USAGE;
    }
    if (status == KITH_DONE)
        status = open_caller(&m->c, k);
    m->cache = call_cache_new(CACHE_BYTES);
    if (status == KITH_DONE)
        status = lines ? answer_lines(m, k) : answer_request(m, k, request, /* line= */ false);
    json_decref(request);
    buf_deinit(&input);
    call_cache_free(m->cache);
    close_caller(&m->c);
    mem_free(m);
    return status;
}
