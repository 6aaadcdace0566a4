#include "addons/bus/gateway/daemon/gateway_routes.h"

#include "addons/bus/gateway/daemon/gateway_workflow.h"
#include "addons/bus/jobs/daemon/job_routes.h"
#include "addons/bus/jobs/daemon/result_route.h"
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/daemon/bus_reply.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"

#include <string.h>

static void respond_with_outcome(struct gateway *g, void *user, const struct call_outcome *o)
{
    char *version = o->version.len ? bytes_to_str(o->version) : NULL;

    if (o->error)
        gateway_http_fail(g, user, o->error, o->why);
    else
        gateway_http_respond(g, user,
                             &(struct http_reply){.status = gateway_error_status(GATEWAY_OK),
                                                  .type = o->type,
                                                  .body = o->result,
                                                  .headers = {{BUS_VERSION, version}}});
    mem_free(version);
}

static enum gateway_error read_call(struct call_request *ret, struct http_exchange *x,
                                    struct bytes name, struct buf *why)
{
    struct bytes timeout = gateway_http_header(x, BUS_TIMEOUT);
    uint64_t ms = BUS_DEFAULT_TIMEOUT_MS;

    if (timeout.len && (!ascii_read_number(timeout, BUS_TIMEOUT_MAX_MS, &ms) || !ms))
        return gateway_fail(why, GATEWAY_BAD_REQUEST,
                            BUS_TIMEOUT " must be a number of milliseconds from 1 to %d",
                            BUS_TIMEOUT_MAX_MS);
    if (gateway_http_header(x, "Kith-After").len)
        return gateway_fail(why, GATEWAY_BAD_REQUEST, "Kith-After delays only jobs: use a queue");
    if (gateway_http_header(x, "Idempotency-Key").len && !job_routes_is_async(x))
        return gateway_fail(
            why, GATEWAY_BAD_REQUEST,
            "Idempotency-Key needs a stored result: add `Prefer: respond-async`, or use a queue");
    *ret = (struct call_request){.caller = x->caller,
                                 .name = name,
                                 .type = gateway_http_header(x, BUS_CONTENT_TYPE),
                                 .payload = x->body,
                                 .trace = traceparent_read(gateway_http_header(x, "traceparent")),
                                 .deadline_us = clock_now_us() + (kith_time)ms * KITH_MS,
                                 .on_done = respond_with_outcome,
                                 .user = x};
    return GATEWAY_OK;
}

static enum gateway_error post_call(struct gateway *g, struct http_exchange *x, struct bytes name,
                                    struct buf *why)
{
    struct call_request call;
    enum gateway_error error = read_call(&call, x, name, why);

    if (!error && job_routes_is_async(x))
        return job_routes_store_call(g, x, &call, /* is_workflow= */ false, why);
    return error ? error : gateway_call_start(g, &call, why);
}

static enum gateway_error post_workflow(struct gateway *g, struct http_exchange *x,
                                        struct bytes name, struct buf *why)
{
    struct call_request call;
    enum gateway_error error = read_call(&call, x, name, why);

    if (!error && job_routes_is_async(x))
        return job_routes_store_call(g, x, &call, /* is_workflow= */ true, why);
    return error ? error : gateway_workflow_start(g, &call, why);
}

/* A path that ends with a slash is followed by a name. A route either returns an error with its reason in *why, or
 * returns GATEWAY_OK and sees to the response. */
static const struct route {
    const char *method, *path;
    enum gateway_error (*serve)(struct gateway *g, struct http_exchange *x, struct bytes name,
                                struct buf *why);
} routes[] = {
    {"POST", "/call/", post_call},
    {"POST", "/workflow", post_workflow},
    {"POST", "/queue/", job_routes_post_queue},
    {"POST", "/publish/", job_routes_post_publish},
    {"GET", "/results/", result_route_get},
};
#define ROUTES_N (sizeof(routes) / sizeof(*routes))

static bool takes_name(const struct route *r)
{
    return r->path[strlen(r->path) - 1] == '/';
}

static enum gateway_error serve_request(struct gateway *g, struct http_exchange *x, struct buf *why)
{
    for (const struct route *r = routes; r < routes + ROUTES_N; r++) {
        size_t len = strlen(r->path);

        if (strncmp(x->path, r->path, len) != 0 || (x->path[len] && !takes_name(r)))
            continue;
        if (strcmp(x->method, r->method) != 0)
            return gateway_fail(why, GATEWAY_WRONG_METHOD, "%s needs the method %s", x->path,
                                r->method);
        return r->serve(g, x, bytes_str(x->path + len), why);
    }
    buf_str(why, "there is no such path; the gateway serves");
    for (const struct route *r = routes; r < routes + ROUTES_N; r++)
        buf_printf(why, "%s %s %s%s", r > routes ? "," : "", r->method, r->path,
                   takes_name(r) ? "NAME" : "");
    return GATEWAY_NOT_FOUND;
}

void gateway_routes_dispatch(struct gateway *g, struct http_exchange *x)
{
    struct buf why = {0};
    enum gateway_error error = serve_request(g, x, &why);

    if (error)
        gateway_http_fail(g, x, error, buf_cstr(&why));
    buf_deinit(&why);
}
