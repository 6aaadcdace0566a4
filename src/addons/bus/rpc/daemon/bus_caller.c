#include "addons/bus/rpc/daemon/bus_caller.h"

#include "addons/bus/rpc/call_cache.h"
#include "core/control/services/bus.h" /* BUS_ALIVE */
#include "lib/jsonschema/json_exact.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NO_RESPONDERS 503
/* a worker notices within 8 s that its server is silent */
#define WORKER_RECONNECT_US (10 * KITH_SEC)

/* Deadline propagation: a program that serves a call passes on only its remaining time. */
void caller_reset_deadline(struct caller *c)
{
    const char *deadline = getenv("KITH_DEADLINE");
    int64_t left_ms =
        deadline ? strtoll(deadline, NULL, 10) - clock_wall_us() / KITH_MS : BUS_DEFAULT_TIMEOUT_MS;
    int64_t max_ms = connection_timeout_ms(c->bus.conn, BUS_DEFAULT_TIMEOUT_MS);

    c->deadline_us = clock_now_us() + (left_ms < max_ms ? left_ms : max_ms) * KITH_MS;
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
    caller_reset_deadline(c);
    int status = bus_open_limited(&c->bus, conn);

    if (status)
        return status;
    if (!getenv("KITH_MESSAGES")) /* Services cannot list the functions. */
        bus_list_functions(conn, NULL, &c->book);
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

void caller_post(struct caller *c, const char *function, const char *text, uint64_t token)
{
    kith_time left_us = c->deadline_us - clock_now_us();

    buf_reset(&c->headers);
    /* Headers cost servers more than a small payload, so the default timeout is omitted. */
    if (left_us > BUS_DEFAULT_TIMEOUT_MS * KITH_MS ||
        left_us < (BUS_DEFAULT_TIMEOUT_MS - 1000) * KITH_MS)
        buf_printf(&c->headers, BUS_TIMEOUT ": %lld\r\n",
                   (long long)(left_us > 0 ? left_us / KITH_MS : 0));
    bus_trace_write(&c->headers, connection_trace());
    nats_post(c->bus.nats,
              (struct nats_message){.subject = bytes_str(function),
                                    .headers = buf_bytes(&c->headers),
                                    .payload = bytes_str(text),
                                    .call = true},
              token);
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

bool caller_may_repeat(const struct caller *c, const char *function)
{
    return function_may_repeat(function_book_find(&c->book, bytes_str(function)));
}

bool caller_should_retry(const struct caller *c, const char *function, const struct nats_frame *f)
{
    return nats_frame_status(f) == NO_RESPONDERS && clock_now_us() < c->workers_back_us &&
           caller_may_repeat(c, function);
}

/* Matches JetStream's publish acknowledgement. Only older servers write the space. */
bool caller_is_stream_ack(const struct nats_frame *f)
{
    char start[160], end = 0;

    snprintf(start, sizeof(start), BYTES_FMT, BYTES_ARG(f->payload));
    return !f->headers.len &&
           sscanf(start, "{\"stream\":\"%*[^\"]\", \"seq\":%*[0-9]%c", &end) == 1 && end == '}';
}

bool caller_is_refused(const struct caller *c, const char *function, const struct nats_frame *f,
                       struct buf *why)
{
    struct bytes error = nats_frame_header(nats_frame_lines(f->headers), "Nats-Service-Error");
    const struct known_function *known = function_book_find(&c->book, bytes_str(function));

    if (nats_frame_status(f) == NO_RESPONDERS && known)
        buf_printf(why, "no instance serves it now: see `kith service %s`",
                   (const char *)known->service.data);
    else if (nats_frame_status(f))
        buf_str(why, "no instance serves it: `kith functions` lists the available functions");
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

enum { WORKER_LOST = NATS_LOST + 1, NO_SERVER };

/* Returns 0 with the response in *f, NATS_TIMEOUT, NATS_LOST, WORKER_LOST, or NO_SERVER, which is already reported. */
static int await_response(struct caller *c, const char *function, const char *text,
                          struct nats_frame *f)
{
    uint64_t token = ++c->last_token, found;
    struct call_watch w = {0};
    bool may_repeat = caller_may_repeat(c, function);

    caller_post(c, function, text, token);
    call_watch_on_sent(&w, may_repeat, clock_now_us());
    for (;;) {
        int r = nats_next(c->bus.nats, f, kith_time_min(c->deadline_us, w.lost_us));

        if (r == NATS_TIMEOUT && w.lost_us < c->deadline_us)
            r = WORKER_LOST;
        if ((r == WORKER_LOST || r == NATS_LOST) && may_repeat) {
            if (r == NATS_LOST && caller_reconnect(c))
                return NO_SERVER;
            caller_post(c, function, text, token);
            call_watch_on_sent(&w, may_repeat, clock_now_us());
        } else if (r) {
            return r;
        } else if (nats_parse_token(c->bus.nats, f, &found) && found == token) {
            if (!caller_should_retry(c, function, f))
                return 0;
            call_watch_retry_soon(&w, clock_now_us());
        } else if (caller_is_heartbeat(c->bus.nats, f, &found) && found == token) {
            call_watch_on_heartbeat(&w, clock_now_us());
        }
    }
}

/* `text` is JSON. */
static int call_checked(struct caller *c, const char *function, const char *text, struct bytes *ret)
{
    struct nats_frame f;
    struct buf why = {0};
    int r = await_response(c, function, text, &f);
    int status = KITH_DONE;

    if (r == NO_SERVER)
        status = KITH_FAILED;
    else if (r == WORKER_LOST)
        status = kith_failed("%s: " CALLER_GONE, function);
    else if (r == NATS_TIMEOUT)
        status = kith_failed("%s: no answer in time", function);
    else if (r)
        status = kith_failed("%s: the message bus: %s; the call may have completed", function,
                             nats_why(c->bus.nats));
    else if (caller_is_refused(c, function, &f, &why))
        status = kith_failed("%s: %s", function, buf_cstr(&why));
    else
        *ret = f.payload;
    buf_deinit(&why);
    return status;
}

int caller_call(struct caller *c, const char *function, const char *text, struct bytes *ret)
{
    struct known_function *known = function_book_find(&c->book, bytes_str(function));
    json_t *arguments = caller_parse(text, strlen(text));
    struct buf why = {0};
    int status = KITH_USAGE;

    if (arguments && known && !function_check_input(known, arguments, &why))
        status = kith_failed("%s: %s", function, buf_cstr(&why));
    else if (arguments)
        status = call_checked(c, function, text, ret);
    json_decref(arguments);
    buf_deinit(&why);
    return status;
}
