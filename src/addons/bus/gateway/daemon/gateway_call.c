#include "addons/bus/gateway/daemon/gateway_call.h"

#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/gateway/daemon/gateway_http.h"
#include "addons/bus/gateway/gateway_names.h"
#include "addons/bus/rpc/daemon/bus_caller.h"
#include "addons/bus/rpc/daemon/bus_reply.h"
#include "addons/bus/rpc/function_payload.h"
#include "lib/base/mem.h"

#include <inttypes.h>

#define NO_RESPONDERS 503

struct call {
    struct call_request request; /* its payload is in `mem` */
    struct arena mem;
    struct directory *directory; /* a reference, for `name` and `route` */
    struct resolved_name name;
    struct call_route route;
    struct async_call progress;
    struct gateway_request reply;
    struct gateway_timer timer;
    bool lacks_bus; /* at its last attempt */
};

static void call_deinit(struct call *c)
{
    directory_unref(c->directory);
    arena_deinit(&c->mem);
}

static void finish_call(struct gateway *g, struct call *c, struct call_outcome outcome)
{
    gateway_bus_cancel(g, &c->reply);
    gateway_timer_cancel(g, &c->timer);
    if (outcome.error)
        outcome.why =
            arena_printf(&c->mem, BYTES_FMT ": %s", BYTES_ARG(c->route.target.name), outcome.why);
    c->request.on_done(g, c->request.user, &outcome);
    call_deinit(c);
    mem_free(c);
}

static void fail_call(struct gateway *g, struct call *c, enum gateway_error error, const char *why)
{
    finish_call(g, c, (struct call_outcome){.error = error, .why = why});
}

/* ---- attempts ---- */

static struct call_plan plan_call(const struct call *c)
{
    struct call_traits traits = {.may_repeat = function_may_repeat(c->route.function),
                                 .has_heartbeats = c->name.handler != NULL};

    return async_call_plan(&c->progress, traits, /* response_us= */ 0);
}

static void on_due(struct gateway *g, void *user);

static void schedule_call(struct gateway *g, struct call *c)
{
    gateway_timer_set(g, &c->timer, kith_time_min(plan_call(c).at_us, c->request.deadline_us),
                      on_due, c);
}

static void post_attempt(struct gateway *g, struct call *c, struct nats *n)
{
    kith_time left_us = c->request.deadline_us - clock_now_us();
    struct buf headers = {0};

    buf_printf(&headers,
               BUS_TIMEOUT ": %" PRId64 "\r\n" GATEWAY_CALLER ": " BYTES_FMT "\r\n" GATEWAY_ID
                           ": %s\r\n" GATEWAY_ATTEMPT ": %u\r\n",
               kith_time_max(left_us, 0) / KITH_MS + 1, BYTES_ARG(c->request.caller->service),
               ulid_text(&c->request.id).s, c->progress.losses + 1);
    bus_trace_write(&headers, c->request.trace);
    caller_post_routed(n, &c->route, &headers, c->request.payload,
                       gateway_bus_expect(g, &c->reply, KITH_NEVER));
    buf_deinit(&headers);
}

static void send_call(struct gateway *g, struct call *c)
{
    struct nats *n = gateway_bus_nats(g);

    c->lacks_bus = !n;
    if (n) {
        async_call_on_sent(&c->progress, clock_now_us());
        post_attempt(g, c, n);
    } else {
        async_call_on_no_responders(&c->progress, clock_now_us());
    }
    schedule_call(g, c);
}

/* An update may have replaced the versions that the call began with. */
static void renew_route(struct gateway *g, struct call *c)
{
    struct call_route route;
    struct resolved_name name;
    struct buf why = {0};

    if (c->directory != g->directory &&
        !gateway_names_resolve(&name, g->directory, c->request.caller, HANDLER_KIND_FUNCTION,
                               c->request.name, &c->mem, &why) &&
        call_route_first(&route, &g->directory->functions, name.target, &why) &&
        (!c->progress.losses || function_may_repeat(route.function))) {
        directory_unref(c->directory);
        c->directory = directory_ref(g->directory);
        c->name = name;
        c->route = route;
    }
    buf_deinit(&why);
}

static void give_up(struct gateway *g, struct call *c)
{
    const struct known_function *f = c->route.function;
    bool may_have_run = c->progress.in_flight || c->progress.losses;

    if (may_have_run && clock_now_us() >= c->request.deadline_us)
        fail_call(g, c, GATEWAY_DEADLINE, "no result before the deadline; it may have run");
    else if (may_have_run)
        fail_call(g, c, GATEWAY_LOST, CALLER_GONE);
    else if (c->lacks_bus)
        fail_call(g, c, GATEWAY_NO_BUS,
                  "the message bus cannot be reached: see `kith why kith-nats`");
    else
        fail_call(g, c, GATEWAY_NO_INSTANCE,
                  f ? arena_printf(&c->mem,
                                   "no instance serves it now: see `kith why " BYTES_FMT "`",
                                   BYTES_ARG(f->service))
                    : "no instance serves it: `kith bus functions` lists the available functions");
}

static void on_due(struct gateway *g, void *user)
{
    struct call *c = user;

    if (clock_now_us() >= c->request.deadline_us || plan_call(c).failure) {
        give_up(g, c);
        return;
    }
    if (c->progress.in_flight) /* its heartbeats have stopped */
        (void)async_call_on_lost(&c->progress, /* may_repeat= */ true, clock_now_us());
    renew_route(g, c);
    send_call(g, c);
}

/* ---- responses ---- */

static void on_heartbeat(struct gateway *g, void *user, bool queued)
{
    struct call *c = user;

    async_call_on_heartbeat(&c->progress, queued, clock_now_us());
    schedule_call(g, c);
}

static void on_lost(struct gateway *g, struct call *c, const char *why)
{
    if (async_call_on_lost(&c->progress, function_may_repeat(c->route.function), clock_now_us()))
        schedule_call(g, c);
    else
        fail_call(g, c, GATEWAY_LOST, why);
}

static void on_not_run(struct gateway *g, struct call *c)
{
    async_call_on_no_responders(&c->progress, clock_now_us());
    if (call_route_next(&c->route, &c->directory->functions))
        send_call(g, c);
    else
        schedule_call(g, c);
}

static void on_error(struct gateway *g, struct call *c, struct bytes headers)
{
    const char *why = arena_str(&c->mem, nats_frame_header(headers, BUS_ERROR_TEXT));
    struct bytes word = nats_frame_header(headers, BUS_ERROR_WORD);
    uint64_t code = 0;

    (void)nats_number_read(&code, nats_frame_header(headers, BUS_ERROR_CODE));
    enum gateway_error error = gateway_error_read(word, (unsigned)code);

    if (error == GATEWAY_NO_INSTANCE && word.len) /* Others may mean anything by that code. */
        on_not_run(g, c);
    else if (error == GATEWAY_LOST)
        on_lost(g, c, why);
    else
        fail_call(g, c, error, why);
}

static void on_reply(struct gateway *g, void *user, const struct nats_frame *f)
{
    struct call *c = user;
    struct bytes headers = f ? nats_frame_lines(f->headers) : (struct bytes){0};

    if (!f)
        on_lost(g, c, "the connection to the message bus was lost; the call may have completed");
    else if (nats_frame_status(f) == NO_RESPONDERS)
        on_not_run(g, c);
    else if (nats_frame_header(headers, BUS_ERROR_TEXT).len)
        on_error(g, c, headers);
    else if (caller_is_stream_ack(f))
        fail_call(g, c, GATEWAY_HANDLER_FAILED, CALLER_STORED);
    else
        finish_call(g, c,
                    (struct call_outcome){.result = f->payload,
                                          .type = nats_frame_header(headers, BUS_CONTENT_TYPE),
                                          .version = nats_frame_header(headers, BUS_VERSION)});
}

/* ---- starting ---- */

static enum gateway_error check_input(const struct call *c, struct buf *why)
{
    struct known_function any = {0};
    struct function_input input = {0};
    unsigned code = function_input_read(&input, c->route.function ? c->route.function : &any,
                                        c->request.type, c->request.payload, why);

    function_input_deinit(&input);
    return code ? gateway_error_read((struct bytes){0}, code) : GATEWAY_OK;
}

static enum gateway_error call_init(struct call *c, struct gateway *g,
                                    const struct call_request *request, struct buf *why)
{
    *c = (struct call){.request = *request, .directory = directory_ref(g->directory)};
    enum gateway_error error =
        gateway_names_resolve(&c->name, c->directory, request->caller, HANDLER_KIND_FUNCTION,
                              request->name, &c->mem, why);

    if (error)
        return error;
    buf_printf(why, BYTES_FMT ": ", BYTES_ARG(c->name.target));
    if (request->payload.len > GATEWAY_BODY_MAX)
        return gateway_fail(why, GATEWAY_TOO_LARGE, "its arguments are too large for a message");
    if (call_route_first(&c->route, &c->directory->functions, c->name.target, why))
        return check_input(c, why);
    if (!c->route.target.range.len)
        return GATEWAY_NOT_FOUND;
    return version_range_match(c->route.target.range, (struct function_version){{0}}) ==
                   VERSION_BAD_RANGE
               ? GATEWAY_BAD_REQUEST
               : GATEWAY_NO_VERSION;
}

enum gateway_error gateway_call_check(struct gateway *g, const struct call_request *request,
                                      const struct known_function **ret_function, struct buf *why)
{
    struct call c;
    enum gateway_error error = call_init(&c, g, request, why);

    *ret_function = c.route.function;
    if (!error)
        buf_reset(why);
    call_deinit(&c);
    return error;
}

enum gateway_error gateway_call_start(struct gateway *g, const struct call_request *request,
                                      struct buf *why)
{
    struct call *c = mem_alloc(sizeof(*c));
    enum gateway_error error = call_init(c, g, request, why);

    if (error) {
        call_deinit(c);
        mem_free(c);
        return error;
    }
    buf_reset(why);
    c->request.name = arena_bytes(&c->mem, request->name);
    c->request.payload = arena_bytes(&c->mem, request->payload);
    if (ulid_is_zero(&request->id))
        c->request.id = connection_new_id();
    c->progress.timeout_us = kith_time_max(request->deadline_us - clock_now_us(), 0) + KITH_SEC;
    c->reply =
        (struct gateway_request){.on_reply = on_reply, .on_heartbeat = on_heartbeat, .user = c};
    send_call(g, c);
    return GATEWAY_OK;
}
