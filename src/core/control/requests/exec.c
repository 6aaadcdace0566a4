#include "core/control/requests/exec.h"

#include "core/control/common/context.h"

#define DAEMON_PREFIX_LEN (sizeof("kithd/") - 1)

static void exec_locally(struct reads *r, struct context *c, struct turn *t, struct read_wait *w,
                         struct bytes payload)
{
    if (reads_add(r, c, t, w))
        effects_add(t->out, &(struct effect){.kind = EFFECT_EXEC,
                                             .exec = {.request = w->id,
                                                      .instance = w->instance,
                                                      .question = payload,
                                                      .node = c->self}});
}

/* Like host_query_route_instance(), for `what` of the form kithd or kithd/HOST. query->instance stays zero. */
static bool route_to_daemon(struct reads *r, struct context *c, struct turn *t,
                            const struct incoming *in, struct read_wait *w, struct bytes what)
{
    size_t skip = what.len > DAEMON_PREFIX_LEN ? DAEMON_PREFIX_LEN : what.len;
    struct bytes host = bytes_of(what.data + skip, what.len - skip);
    const struct member *m = host.len ? members_find(c->catalog.members, host) : NULL;

    if (host.len && !m) {
        reads_fail(t, w, FAIL_CODE_NOT_FOUND, "there is no host " BYTES_FMT, BYTES_ARG(host));
        return false;
    }
    if (!m || w->forwarded || ulid_equal(&m->id, &c->self))
        return true;
    w->node = m->id;
    reads_forward(r, c, t, in, w, WIRE_EXEC);
    return false;
}

/* Like host_query_route_instance(), for a request that continues a session. query->instance stays zero, since
 * nothing is started. */
static bool route_to_session(struct reads *r, struct context *c, struct turn *t,
                             const struct incoming *in, struct read_wait *w,
                             const struct exec *request)
{
    if (request->argv_n || request->profile_ms || request->connect || request->attach) {
        reads_fail(t, w, FAIL_CODE_BAD_REQUEST, "node: only later requests of a session have it");
        return false;
    }
    return reads_route_host(r, c, t, in, w, &request->node, WIRE_EXEC);
}

static bool route_exec(struct reads *r, struct context *c, struct turn *t,
                       const struct incoming *in, struct read_wait *w, const struct exec *request)
{
    if (!ulid_is_zero(&request->node))
        return route_to_session(r, c, t, in, w, request);
    if (request->daemon)
        return route_to_daemon(r, c, t, in, w, request->instance);
    return reads_route_instance(r, c, t, in, w, request->instance, WIRE_EXEC);
}

void exec_on_request(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
                     bool forwarded)
{
    struct read_wait w = reads_begin(r, in, forwarded);
    struct exec request;
    struct arena mem = {0};
    struct wire_error err;

    if (exec_decode(&request, in->payload, &mem, &err))
        reads_fail(t, &w, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (request.daemon && (request.argv_n || request.connect || request.attach ||
                                !bytes_starts(request.instance, bytes_str("kithd"))))
        reads_fail(t, &w, FAIL_CODE_BAD_REQUEST, "a daemon can only be profiled, as kithd/HOST");
    else if (route_exec(r, c, t, in, &w, &request))
        exec_locally(r, c, t, &w, in->payload);
    arena_deinit(&mem);
}

void exec_relay_output(struct reads *r, struct turn *t, const struct event_exec_said *e)
{
    struct read_wait w;

    if (!reads_take(r, e->request, &w))
        return;
    if (e->why.len)
        reads_fail(t, &w, FAIL_CODE_NOT_FOUND, BYTES_FMT, BYTES_ARG(e->why));
    else
        reads_reply(t, &w, WIRE_EXEC_SAID, e->answer);
}
