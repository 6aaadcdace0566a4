#include "addons/bus/rpc/daemon/bus_caller.h"

#include "addons/bus/rpc/call_cache.h"
#include "addons/bus/rpc/daemon/bus_function_file.h"
#include "addons/bus/rpc/daemon/bus_reply.h"
#include "core/control/services/bus.h" /* BUS_ALIVE */
#include "core/wire/handlers.h"
#include "lib/jsonschema/json_exact.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NO_RESPONDERS 503
/* a worker notices within 8 s that its server is silent */
#define WORKER_RECONNECT_US (10 * KITH_SEC)
#define RELOAD_US           KITH_SEC
#define RELOAD_RETRY_US                                                                            \
    (30 * KITH_SEC) /* Calls work without the daemon, and should rarely wait for it. */

/* Deadline propagation: a program that serves a call passes on only its remaining time. */
static void reset_deadline(struct caller *c)
{
    const char *deadline = getenv("KITH_DEADLINE");
    int64_t left_ms =
        deadline ? strtoll(deadline, NULL, 10) - clock_wall_us() / KITH_MS : BUS_DEFAULT_TIMEOUT_MS;
    int64_t max_ms = connection_timeout_ms(c->bus.conn, BUS_DEFAULT_TIMEOUT_MS);

    c->deadline_us = clock_now_us() + (left_ms < max_ms ? left_ms : max_ms) * KITH_MS;
}

static void read_book(struct connection *conn, struct function_book *ret)
{
    if (!getenv("KITH_MESSAGES")) {
        bus_list_functions(conn, NULL, ret);
        return;
    }
    struct function_file *file =
        function_file_read(/* previous= */ NULL); /* Services cannot ask the daemon. */

    if (file)
        function_book_read_callable(ret, buf_bytes(&file->text));
    function_file_unref(file);
}

static void reload_book(struct caller *c)
{
    struct function_book book = {0};
    struct arena *mem = c->bus.conn->mem, saved = *mem;

    *mem = (struct arena){0}; /* The daemon's responses must not accumulate. */
    read_book(c->bus.conn, &book);
    arena_deinit(mem);
    *mem = saved;
    c->reload_us = clock_now_us() + (book.count ? RELOAD_US : RELOAD_RETRY_US);
    if (c->cache)
        call_cache_retain(c->cache, &book);
    if (book.count) {
        function_book_deinit(&c->book);
        c->book = book;
    }
}

void caller_begin_request(struct caller *c)
{
    if (c->uses_versions && clock_now_us() >= c->reload_us)
        reload_book(c);
    reset_deadline(c);
}

void caller_watch_heartbeats(struct nats *n)
{
    const char *name = nats_delivery_subject(n);
    struct buf all = {0};

    if (getenv("KITH_MESSAGES_NAME")) /* Services lack this permission. */
        return;
    /* Replace the last token of the inbox subject with a wildcard. */
    buf_printf(&all, BUS_ALIVE "%.*s>", (int)(strrchr(name, '.') + 1 - name), name);
    nats_subscribe(n, buf_cstr(&all), "");
    buf_deinit(&all);
}

int caller_open(struct caller *c, struct connection *conn)
{
    c->bus.conn = conn;
    reset_deadline(c);
    int status = bus_open_limited(&c->bus, conn);

    if (status)
        return status;
    read_book(conn, &c->book);
    c->reload_us = clock_now_us() + RELOAD_US;
    caller_watch_heartbeats(c->bus.nats);
    /* A server reloads its accounts for a new token, and then closes connections that were in their handshake. */
    if (c->bus.holder.has_token && nats_ping(c->bus.nats, c->deadline_us) == NATS_LOST)
        return caller_reconnect(c);
    return KITH_DONE;
}

int caller_reconnect(struct caller *c)
{
    c->bus.deadline_us = c->deadline_us;
    int status = bus_reconnect(&c->bus);

    if (status == KITH_DONE)
        caller_watch_heartbeats(c->bus.nats);
    c->workers_back_us = clock_now_us() + WORKER_RECONNECT_US;
    return status;
}

void caller_close(struct caller *c)
{
    bus_close(&c->bus);
    if (c->cache)
        call_cache_free(c->cache);
    function_book_deinit(&c->book);
    buf_deinit(&c->headers);
}

void caller_post_routed(struct nats *n, const struct call_route *route, struct buf *headers,
                        struct bytes payload, uint64_t token)
{
    const struct call_target *t = &route->target;
    struct buf subject = {0};

    if (t->range.len)
        buf_printf(headers, BUS_VERSION ": " BYTES_FMT "\r\n", BYTES_ARG(t->range));
    if (route->function && route->function->spec.input_type.len)
        buf_printf(headers, BUS_CONTENT_TYPE ": " BYTES_FMT "\r\n",
                   BYTES_ARG(route->function->spec.input_type));
    call_route_print_prefix(&subject, route->function, route->scope);
    buf_append(&subject, t->name.data, t->name.len);
    nats_post(n,
              (struct nats_message){.subject = buf_bytes(&subject),
                                    .headers = buf_bytes(headers),
                                    .payload = payload,
                                    .function = t->name},
              token);
    buf_deinit(&subject);
}

void caller_post(struct caller *c, const struct call_route *route, struct bytes payload,
                 uint64_t token)
{
    kith_time left_us = c->deadline_us - clock_now_us();

    buf_reset(&c->headers);
    /* Headers cost servers more than a small payload, so the default timeout is omitted. */
    if (left_us > BUS_DEFAULT_TIMEOUT_MS * KITH_MS ||
        left_us < (BUS_DEFAULT_TIMEOUT_MS - 1000) * KITH_MS)
        buf_printf(&c->headers, BUS_TIMEOUT ": %lld\r\n",
                   (long long)(left_us > 0 ? left_us / KITH_MS : 0));
    bus_trace_write(&c->headers, connection_trace());
    /* The cache needs to know which version has responded. */
    if (c->cache && route->function && route->function->spec.pure && !route->target.range.len)
        buf_str(&c->headers, BUS_VERSION ": *\r\n");
    caller_post_routed(c->bus.nats, route, &c->headers, payload, token);
}

bool caller_is_heartbeat(const struct nats *n, const struct nats_frame *f, uint64_t *token)
{
    size_t before = strlen(BUS_ALIVE);

    return bytes_starts(f->subject, bytes_str(BUS_ALIVE)) &&
           nats_parse_token(n,
                            &(struct nats_frame){.subject = bytes_of(f->subject.data + before,
                                                                     f->subject.len - before)},
                            token);
}

bool caller_should_reroute(const struct caller *c, struct call_route *route,
                           const struct nats_frame *f)
{
    return nats_frame_status(f) == NO_RESPONDERS && call_route_next(route, &c->book);
}

bool caller_should_retry(const struct caller *c, const struct call_route *route,
                         const struct nats_frame *f)
{
    return nats_frame_status(f) == NO_RESPONDERS && clock_now_us() < c->workers_back_us &&
           function_may_repeat(route->function);
}

/* Matches JetStream's publish acknowledgement. Only older servers write the space. */
bool caller_is_stream_ack(const struct nats_frame *f)
{
    char start[160], end = 0;

    snprintf(start, sizeof(start), BYTES_FMT, BYTES_ARG(f->payload));
    return !f->headers.len &&
           sscanf(start, "{\"stream\":\"%*[^\"]\", \"seq\":%*[0-9]%c", &end) == 1 && end == '}';
}

bool caller_is_refused(const struct call_route *route, const struct nats_frame *f, struct buf *why)
{
    struct bytes error = nats_frame_header(nats_frame_lines(f->headers), BUS_ERROR_TEXT);
    const struct known_function *known = route->function;

    if (nats_frame_status(f) == NO_RESPONDERS && known)
        buf_printf(why, "no instance serves it now: see `kith service %s`",
                   (const char *)known->service.data);
    else if (nats_frame_status(f))
        buf_str(why, "no instance serves it: `kith bus functions` lists the available functions");
    else if (error.len)
        buf_append(why, error.data, error.len);
    else if (caller_is_stream_ack(f))
        buf_str(why, CALLER_STORED);
    return why->len > 0;
}

json_t *caller_parse(const char *text, size_t len)
{
    json_error_t error;
    json_t *ret = json_exact_read(bytes_of(text, len), JSON_REJECT_DUPLICATES, &error);

    if (!ret)
        kith_usage_error("invalid JSON: %s, at byte %d; in a shell write '{\"a\": 1}'", error.text,
                         error.position);
    return ret;
}

#define SUGGESTIONS_MAX 3

enum { WORKER_LOST = NATS_LOST + 1, NO_SERVER };

/* Returns 0 with the response in *f, NATS_TIMEOUT, NATS_LOST, WORKER_LOST, or NO_SERVER, which is already reported. */
static int await_response(struct caller *c, struct call_route *route, struct bytes payload,
                          struct nats_frame *f)
{
    uint64_t token = ++c->last_token, found;
    struct call_watch w = {0};
    bool is_due = true;

    for (;;) {
        bool may_repeat = function_may_repeat(route->function);

        if (is_due) {
            caller_post(c, route, payload, token);
            call_watch_on_sent(&w, may_repeat, clock_now_us());
        }
        int r = nats_next(c->bus.nats, f, kith_time_min(c->deadline_us, w.lost_us));

        if (r == NATS_TIMEOUT && w.lost_us < c->deadline_us)
            r = WORKER_LOST;
        is_due = (r == WORKER_LOST || r == NATS_LOST) && may_repeat;
        if (is_due) {
            if (r == NATS_LOST && caller_reconnect(c))
                return NO_SERVER;
        } else if (r) {
            return r;
        } else if (nats_parse_token(c->bus.nats, f, &found) && found == token) {
            is_due = caller_should_reroute(c, route, f);
            if (!is_due && !caller_should_retry(c, route, f))
                return 0;
            call_watch_retry_soon(&w, clock_now_us());
        } else if (caller_is_heartbeat(c->bus.nats, f, &found) && found == token) {
            call_watch_on_heartbeat(&w, clock_now_us());
        }
    }
}

/* Reports the reason, if there is one, and frees it. */
static int report_failure(struct bytes function, struct buf *why)
{
    int status =
        why->len ? kith_failed(BYTES_FMT ": %s", BYTES_ARG(function), buf_cstr(why)) : KITH_DONE;

    buf_deinit(why);
    return status;
}

/* A container names the functions of its stack without the stack, and a user may try the same. */
static void suggest_full_name(struct buf *why, const struct function_book *book, struct bytes name)
{
    unsigned found = 0;

    for (size_t i = 0; i < book->count && found < SUGGESTIONS_MAX; i++) {
        struct bytes full = book->all[i]->spec.name;
        const uint8_t *separator = memchr(full.data, HANDLER_SEPARATOR, full.len);
        size_t at = separator ? (size_t)(separator - full.data) + 1 : 0;

        if (at && bytes_equal(bytes_of(full.data + at, full.len - at), name) &&
            function_book_find(book, full) == book->all[i])
            buf_printf(why, "%s" BYTES_FMT, found++ ? " or " : "; did you mean ", BYTES_ARG(full));
    }
    buf_str(why, found ? "?" : "");
}

static int call_checked(struct caller *c, struct call_route *route, struct bytes payload,
                        struct bytes *ret)
{
    struct nats_frame f;
    struct buf why = {0};
    int r = await_response(c, route, payload, &f);

    if (r == NO_SERVER)
        return KITH_FAILED;
    if (r == WORKER_LOST)
        buf_str(&why, CALLER_GONE);
    else if (r == NATS_TIMEOUT)
        buf_str(&why, "no answer in time");
    else if (r)
        buf_printf(&why, "the message bus: %s; the call may have completed", nats_why(c->bus.nats));
    else if (!caller_is_refused(route, &f, &why))
        *ret = f.payload;
    else if (!route->function && nats_frame_status(&f))
        suggest_full_name(&why, &c->book, route->target.name);
    return report_failure(route->target.name, &why);
}

static int check_arguments(const struct call_route *route, struct bytes payload)
{
    if (route->function && route->function->spec.input_type.len)
        return KITH_DONE;
    json_t *arguments = caller_parse((const char *)payload.data, payload.len);
    struct buf why = {0};

    if (!arguments)
        return KITH_USAGE;
    if (route->function)
        function_check_input(route->function, arguments, &why);
    json_decref(arguments);
    return report_failure(route->target.name, &why);
}

int caller_route(struct caller *c, const char *target, struct call_route *ret)
{
    struct buf why = {0};

    call_route_first(ret, &c->book, bytes_str(target), &why);
    c->uses_versions |= ret->target.range.len > 0;
    return report_failure(bytes_str(target), &why);
}

int caller_call(struct caller *c, struct call_route *route, struct bytes payload, struct bytes *ret)
{
    int status = check_arguments(route, payload);

    return status ? status : call_checked(c, route, payload, ret);
}
