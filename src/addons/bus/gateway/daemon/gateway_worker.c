#include "addons/bus/gateway/daemon/gateway_worker.h"

#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/gateway/daemon/gateway_cache.h"
#include "addons/bus/gateway/daemon/gateway_call.h"
#include "addons/bus/gateway/daemon/gateway_handler.h"
#include "addons/bus/rpc/daemon/bus_caller.h"
#include "addons/bus/rpc/daemon/bus_reply.h"
#include "core/wire/config_rules.h"
#include "lib/base/mem.h"

#include <limits.h>

#define FIRST_HEARTBEAT_US (100 * KITH_MS) /* Most calls have ended by then, and need none. */

struct gateway_worker {
    struct buf subscribed; /* describes the current subscriptions */
    unsigned turn;         /* rotates among endpoints with equal loads */
};

struct served_call {
    struct arena mem;
    const char *reply;
    struct bytes subject, range;
    bool is_queueable;
    const struct declared_handler *handler; /* it holds a reference to the version */
    struct function_input input;
    struct cache_lookup lookup;
    struct invocation invocation;
    struct gateway_timer heartbeat;
};

struct gateway_worker *gateway_worker_new(void)
{
    return mem_alloc(sizeof(struct gateway_worker));
}

static bool is_ready_function(const struct endpoint *e)
{
    return e->is_ready && e->handler->spec->kind == HANDLER_KIND_FUNCTION;
}

/* Each endpoint has its own subscriptions, so that a host's share of the calls follows its instances. The previous
 * ones are cancelled last, so that no call finds a subject without responders. */
void gateway_worker_subscribe(struct gateway *g, bool is_new_connection)
{
    struct nats *n = gateway_bus_nats(g);
    struct buf wanted = {0};
    unsigned count = 0;

    for (const struct endpoint *e = gateway_endpoints(g); e && !g->stopping; e = e->next) {
        const struct known_function *f = e->handler->function;

        if (is_ready_function(e))
            buf_printf(&wanted, BYTES_FMT " " BYTES_FMT " %d\n", BYTES_ARG(f->spec.name),
                       BYTES_ARG(f->spec.version), f->needs_range);
    }
    if (n && (is_new_connection ||
              !bytes_equal(buf_bytes(&wanted), buf_bytes(&g->worker->subscribed)))) {
        for (const struct endpoint *e = gateway_endpoints(g); e && !g->stopping; e = e->next)
            count += is_ready_function(e) ? bus_subscribe_function(n, e->handler->function) : 0;
        caller_watch_heartbeats(n);
        nats_unsubscribe(n, count + 1);
    }
    buf_deinit(&g->worker->subscribed);
    g->worker->subscribed = wanted;
}

/* The least loaded endpoint that can take the call: of this handler, once the call was validated for one. */
static struct endpoint *choose_endpoint(struct gateway *g, const struct served_call *c)
{
    struct endpoint *best = NULL;
    unsigned turn = g->worker->turn++, best_load = UINT_MAX, ties = 0;

    for (struct endpoint *e = gateway_endpoints(g); e; e = e->next) {
        const struct known_function *f = e->handler->function;
        unsigned load = e->running_n + e->waiting_n;

        if (!is_ready_function(e) || load > best_load ||
            (c->handler ? e->handler != c->handler
                        : !call_route_serves(f, c->subject) ||
                              version_range_match(c->range, f->version) != VERSION_IN_RANGE))
            continue;
        ties = load < best_load ? 1 : ties + 1;
        best_load = load;
        if (turn % ties == 0)
            best = e;
    }
    return best;
}

/* ---- responses ---- */

static void free_call(struct gateway *g, struct served_call *c)
{
    gateway_timer_cancel(g, &c->heartbeat);
    function_input_deinit(&c->input);
    if (c->handler)
        declared_version_unref(c->handler->version);
    arena_deinit(&c->mem);
    mem_free(c);
    g->busy_n--;
}

static void fail_call(struct gateway *g, struct served_call *c, enum gateway_error error,
                      const char *why)
{
    struct nats *n = gateway_bus_nats(g);

    if (n && c->is_queueable && (error == GATEWAY_NO_INSTANCE || error == GATEWAY_OVERLOADED))
        bus_reply_not_run(n, c->reply);
    else if (n)
        bus_reply_error(n, c->reply, gateway_error_status(error), gateway_error_word(error), why);
    free_call(g, c);
}

static void complete_call(struct gateway *g, struct served_call *c, struct bytes result)
{
    struct nats *n = gateway_bus_nats(g);

    if (n && !bus_reply_result(n, c->reply, &c->handler->function->spec, c->range.len > 0, result))
        fail_call(g, c, GATEWAY_INVALID_RESULT, "its result is too large for a message");
    else
        free_call(g, c);
}

static void on_handler_done(struct gateway *g, void *user, const struct invocation_result *r)
{
    struct served_call *c = user;
    struct bytes result = r->body;
    struct buf why = {0};

    if (r->error) {
        fail_call(g, c, r->error, r->why);
    } else if (!function_result_read(&result, c->handler->function, &why)) {
        fail_call(g, c, GATEWAY_INVALID_RESULT, buf_cstr(&why));
    } else {
        if (c->handler->spec->pure)
            gateway_cache_put(g, &c->lookup, result);
        complete_call(g, c, result);
    }
    buf_deinit(&why);
}

static void send_heartbeat(struct gateway *g, void *user)
{
    struct served_call *c = user;

    if (gateway_bus_nats(g))
        bus_reply_heartbeat(gateway_bus_nats(g), c->reply, /* queued= */ !c->invocation.client);
    gateway_timer_set(g, &c->heartbeat, clock_now_us() + KITH_SEC, send_heartbeat, c);
}

/* ---- requests ---- */

#define NOT_SERVED "the instance no longer serves this version of the function: it was not run"

static void invoke_handler(struct gateway *g, struct served_call *c, struct endpoint *e)
{
    if (!e)
        fail_call(g, c, GATEWAY_NO_INSTANCE, NOT_SERVED);
    else if (gateway_handler_invoke(g, e, &c->invocation))
        fail_call(g, c, GATEWAY_OVERLOADED, "too many calls wait for its handler: it was not run");
}

static void on_lookup_done(struct gateway *g, void *user, const struct bytes *result)
{
    if (result)
        complete_call(g, user, *result);
    else
        invoke_handler(g, user, choose_endpoint(g, user));
}

/* Any client of the bus may have written the value, which becomes an HTTP header. */
static struct bytes copy_token(struct bytes headers, const char *name, struct arena *mem)
{
    struct bytes value = nats_frame_header(headers, name);

    return value.len <= GATEWAY_INSTANCE_SERVICE_MAX && config_rules_is_token(value)
               ? arena_bytes(mem, value)
               : (struct bytes){0};
}

static struct served_call *read_call(const struct nats_frame *f)
{
    struct served_call *c = mem_alloc(sizeof(*c));
    struct bytes headers = nats_frame_lines(f->headers);
    uint64_t attempt;

    c->reply = arena_str(&c->mem, f->reply);
    c->subject = arena_bytes(&c->mem, f->subject);
    c->range = arena_bytes(&c->mem, nats_frame_header(headers, BUS_VERSION));
    c->is_queueable = nats_frame_header(headers, BUS_QUEUEABLE).len > 0;
    c->invocation = (struct invocation){
        .input = &c->input,
        .caller = copy_token(headers, GATEWAY_CALLER, &c->mem),
        .id = copy_token(headers, GATEWAY_ID, &c->mem),
        .attempt =
            nats_number_read(&attempt, nats_frame_header(headers, GATEWAY_ATTEMPT)) && attempt
                ? (unsigned)attempt
                : 1,
        .trace = bus_trace_read(f),
        .deadline_us = clock_now_us() + bus_call_timeout(f),
        .on_done = on_handler_done,
        .user = c};
    return c;
}

void gateway_worker_on_call(struct gateway *g, const struct nats_frame *f)
{
    if (!f->reply.len)
        return;
    struct served_call *c = read_call(f);
    struct endpoint *e = choose_endpoint(g, c);
    struct buf why = {0};

    g->busy_n++;
    if (!e) {
        fail_call(g, c, GATEWAY_NO_INSTANCE, NOT_SERVED);
        return;
    }
    c->handler = e->handler;
    declared_version_ref(c->handler->version);
    gateway_timer_set(g, &c->heartbeat, clock_now_us() + FIRST_HEARTBEAT_US, send_heartbeat, c);
    unsigned code = function_input_read(
        &c->input, c->handler->function,
        nats_frame_header(nats_frame_lines(f->headers), BUS_CONTENT_TYPE), f->payload, &why);

    c->lookup = (struct cache_lookup){.on_done = on_lookup_done, .user = c};
    if (code)
        fail_call(g, c, gateway_error_read((struct bytes){0}, code), buf_cstr(&why));
    else if (!c->handler->spec->pure || !gateway_cache_get(g, &c->lookup, c->handler, &c->input))
        invoke_handler(g, c, e);
    buf_deinit(&why);
}
