#include "core/control/requests/exec.h"

#include "core/control/common/context.h"

#define DAEMON_PREFIX_LEN (sizeof("kithd/") - 1)

static void exec_locally(struct host_queries *r, struct context *c, struct turn *t,
                         struct host_query *query, struct bytes payload)
{
    if (host_query_register(r, c, t, query))
        effects_add(t->out, &(struct effect){.kind = EFFECT_EXEC,
                                             .exec = {.request = query->id,
                                                      .instance = query->instance,
                                                      .payload = payload,
                                                      .node = c->self}});
}

/* Like host_query_route_instance(), for `what` of the form kithd or kithd/HOST. query->instance stays zero. */
static bool route_to_daemon(struct host_queries *r, struct context *c, struct turn *t,
                            const struct incoming *in, struct host_query *query, struct bytes what)
{
    size_t skip = what.len > DAEMON_PREFIX_LEN ? DAEMON_PREFIX_LEN : what.len;
    struct bytes host = bytes_of(what.data + skip, what.len - skip);
    const struct member *m = host.len ? members_find(c->catalog.members, host) : NULL;

    if (host.len && !m) {
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND, "there is no host " BYTES_FMT,
                        BYTES_ARG(host));
        return false;
    }
    if (!m || query->forwarded || ulid_equal(&m->id, &c->self))
        return true;
    query->node = m->id;
    host_query_forward(r, c, t, in, query, WIRE_EXEC);
    return false;
}

/* Like host_query_route_instance(), for a request that continues a session. query->instance stays zero, since
 * nothing is started. */
static bool route_to_session(struct host_queries *r, struct context *c, struct turn *t,
                             const struct incoming *in, struct host_query *query,
                             const struct exec *request)
{
    if (request->argv_n || request->command || request->profile_ms || request->connect ||
        request->attach) {
        host_query_fail(t, query, FAIL_CODE_BAD_REQUEST,
                        "node: only later requests of a session have it");
        return false;
    }
    return host_query_route_host(r, c, t, in, query, &request->node, WIRE_EXEC);
}

static bool route_exec(struct host_queries *r, struct context *c, struct turn *t,
                       const struct incoming *in, struct host_query *query,
                       const struct exec *request)
{
    if (!ulid_is_zero(&request->node))
        return route_to_session(r, c, t, in, query, request);
    if (request->daemon)
        return route_to_daemon(r, c, t, in, query, request->instance);
    return host_query_route_instance(r, c, t, in, query, request->instance, WIRE_EXEC);
}

/* It needs no permission, so it must do nothing else. It is never forwarded, because an older host would take it for
 * a request of a profile's session. */
static void connect_to_http(struct host_queries *r, struct context *c, struct turn *t,
                            const struct incoming *in, struct host_query *query,
                            const struct exec *request)
{
    if (!request->daemon || !bytes_equal_str(request->instance, "kithd") || request->argv_n ||
        request->command || request->profile_ms || request->connect || request->attach ||
        request->rows)
        host_query_fail(t, query, FAIL_CODE_BAD_REQUEST,
                        "dashboard: it runs no program, and needs the target kithd");
    else if (!ulid_is_zero(&request->node) && !ulid_equal(&request->node, &c->self))
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND, "the connection was made to another host");
    else
        exec_locally(r, c, t, query, in->payload);
}

void exec_on_request(struct host_queries *r, struct context *c, struct turn *t,
                     const struct incoming *in, bool forwarded)
{
    struct host_query query = host_query_begin(r, in, forwarded);
    struct exec request;
    struct arena mem = {0};
    struct wire_error err;

    if (exec_decode(&request, in->payload, &mem, &err))
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (request.dashboard)
        connect_to_http(r, c, t, in, &query, &request);
    else if (request.daemon &&
             (request.argv_n || request.command || request.connect || request.attach ||
              !bytes_starts(request.instance, bytes_str("kithd"))))
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST,
                        "a daemon can only be profiled, as kithd/HOST");
    else if (request.command && (!request.command->argv_n || request.argv_n || request.profile_ms ||
                                 request.connect || request.attach))
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, "command: it must name the only program");
    else if (route_exec(r, c, t, in, &query, &request))
        exec_locally(r, c, t, &query, in->payload);
    arena_deinit(&mem);
}

bool exec_is_unchecked(const struct forward *forward, struct arena *mem)
{
    struct exec request;
    struct wire_error err;

    return forward->kind == WIRE_EXEC && !forward->exec_checked &&
           exec_decode(&request, forward->payload, mem, &err) == 0 && request.command;
}

void exec_refuse_unchecked(struct host_queries *r, struct turn *t, const struct incoming *in)
{
    struct host_query query = host_query_begin(r, in, /* forwarded= */ true);

    host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST,
                    "the host that kith connects to is too old for -u, -e and -w: upgrade it");
}

void exec_relay_output(struct host_queries *r, struct turn *t, const struct event_exec_response *e)
{
    struct host_query query;

    if (!host_query_take(r, e->request, &query))
        return;
    if (e->why.len)
        host_query_fail(t, &query, FAIL_CODE_NOT_FOUND, BYTES_FMT, BYTES_ARG(e->why));
    else
        host_query_reply(t, &query, WIRE_EXEC_RESPONSE, e->response);
}
