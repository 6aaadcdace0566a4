/* Consul's agent/join, leave and force-leave. */
#include "api/consul/consul.h"

#define JOIN_WAIT_US (5 * KITH_SEC)

static void respond_empty(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    response_text(x, "text/plain; charset=utf-8", "");
}

struct join_wait {
    uint32_t alive; /* live members before the request */
    kith_time deadline_us;
};

/* `addr` is HOST, HOST:PORT or [HOST]:PORT. */
static bool is_address_of(struct bytes addr, const struct lookup_member *m)
{
    size_t from = addr.len && addr.data[0] == '[', end = from + m->host.len;

    return bytes_equal(addr, m->name) ||
           (bytes_starts(bytes_of(addr.data + from, addr.len - from), m->host) &&
            (end == addr.len || addr.data[end] == (from ? ']' : ':')));
}

/* Counts the live members, and reports whether one has the requested address. A host name cannot be matched without
 * resolving it, so the caller also accepts a higher count. */
static uint32_t count_alive(const struct exchange *x, bool *ret_has_address)
{
    struct bytes addr = x->match.args[0];
    uint32_t n = 0;

    *ret_has_address = false;
    for (const struct dir_member *m = directory_first_member(&x->hub->directory); m;
         m = directory_next_member(m)) {
        if (m->info.state != MEMBER_STATE_ALIVE)
            continue;
        n++;
        *ret_has_address = *ret_has_address || is_address_of(addr, &m->info);
    }
    return n;
}

/* Delays the response until the new member appears, or JOIN_WAIT_US passes. The daemon joins in the background,
 * whereas Consul's clients expect the member in their next response. */
static void await_member(struct exchange *x)
{
    const struct join_wait *j = x->work;
    bool has_address;

    response_text(x, "text/plain; charset=utf-8", "");
    if (count_alive(x, &has_address) > j->alive || has_address || x->hub->now_us >= j->deadline_us)
        return;
    x->state = EXCHANGE_PARKED;
    x->deadline_us = j->deadline_us;
    directory_watch(&x->hub->directory.nodes, &x->watcher);
}

static void on_join_started(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    await_member(x);
}

void consul_agent_join(struct exchange *x)
{
    struct join request = {.addr = x->match.args[0]};
    struct buf payload = {0};
    bool has_address;

    if (x->work) {
        await_member(x);
        return;
    }
    if (request.addr.len > JOIN_ADDR_MAX) {
        response_error(x, 400, "bad_request", "an address is too long");
        return;
    }
    struct join_wait *j = x->work = arena_alloc(&x->mem, sizeof(*j));

    *j = (struct join_wait){count_alive(x, &has_address), x->hub->now_us + JOIN_WAIT_US};
    join_encode(&payload, &request);
    exchange_call(x, WIRE_JOIN, payload, on_join_started);
}

void consul_agent_leave(struct exchange *x)
{
    struct buf payload = {0};

    leave_encode(&payload, &(struct leave){0});
    exchange_call(x, WIRE_LEAVE, payload, respond_empty);
}

/* Forgets a dead member. Consul would only mark it as left; here it must rejoin as a new member. */
void consul_agent_force_leave(struct exchange *x)
{
    struct forget request = {.node = x->match.args[0]};
    struct buf payload = {0};

    if (request.node.len > FORGET_NODE_MAX) {
        response_error(x, 404, "not_found", "there is no such member");
        return;
    }
    forget_encode(&payload, &request);
    exchange_call(x, WIRE_FORGET, payload, respond_empty);
}
