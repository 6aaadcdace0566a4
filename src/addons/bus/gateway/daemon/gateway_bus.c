#include "addons/bus/gateway/daemon/gateway_bus.h"

#include "addons/bus/gateway/daemon/gateway_feed.h"
#include "addons/bus/nats/nats_socket.h"
#include "addons/bus/rpc/daemon/bus_caller.h"
#include "core/control/services/bus.h"
#include "lib/base/mem.h"

#include <sys/epoll.h>

#define CONNECT_US  (2 * KITH_SEC)
#define RETRY_US    (250 * KITH_MS)
#define RECEIVE_MAX 256 /* messages before the other sources get their turn */

static int compare_tokens(const struct gateway_request *a, const struct gateway_request *b)
{
    return a->token < b->token ? -1 : a->token > b->token;
}

TREE_DEFINE(request_tree, gateway_request, by_token, compare_tokens)

struct gateway_bus {
    struct nats *nats;
    struct bus details; /* in `mem`; kept, since the daemon may be down when a server is lost */
    struct arena mem;
    unsigned attempt; /* selects the server, counted from this host's */
    struct request_tree requests;
    uint64_t last_token;
    struct gateway_timer timer;
    bool awaits_output, has_warned;
};

struct nats *gateway_bus_nats(const struct gateway *g)
{
    return g->bus->nats;
}

/* ---- requests ---- */

void gateway_bus_cancel(struct gateway *g, struct gateway_request *r)
{
    if (r->token)
        TREE_REMOVE(request_tree, &g->bus->requests, r);
    r->token = 0;
    gateway_timer_cancel(g, &r->timer);
}

static void fail_request(struct gateway *g, void *user)
{
    struct gateway_request *r = user;

    gateway_bus_cancel(g, r);
    r->on_reply(g, r->user, /* f= */ NULL);
}

uint64_t gateway_bus_expect(struct gateway *g, struct gateway_request *r, kith_time deadline_us)
{
    gateway_bus_cancel(g, r);
    r->token = ++g->bus->last_token;
    TREE_INSERT(request_tree, &g->bus->requests, r);
    gateway_timer_set(g, &r->timer, deadline_us, fail_request, r);
    return r->token;
}

bool gateway_bus_request(struct gateway *g, struct gateway_request *r, struct nats_message m,
                         kith_time deadline_us)
{
    gateway_bus_cancel(g, r);
    if (!g->bus->nats || !nats_message_fits(g->bus->nats, &m))
        return false;
    nats_post(g->bus->nats, m, gateway_bus_expect(g, r, deadline_us));
    return true;
}

static void dispatch_frame(struct gateway *g, struct gateway_bus *b, const struct nats_frame *f)
{
    struct gateway_request key = {0};
    bool is_reply = nats_parse_token(b->nats, f, &key.token);

    if (!is_reply && !caller_is_heartbeat(b->nats, f, &key.token)) {
        gateway_on_message(g, f);
        return;
    }
    struct gateway_request *r = TREE_FIND(request_tree, &b->requests, &key);

    if (r && is_reply) {
        gateway_bus_cancel(g, r);
        r->on_reply(g, r->user, f);
    } else if (r && r->on_heartbeat) {
        r->on_heartbeat(g, r->user, bytes_equal_str(f->payload, BUS_WAITS));
    }
}

/* ---- the connection ---- */

static void maintain_connection(struct gateway *g, void *user);

static void on_connection_lost(struct gateway *g, struct gateway_bus *b)
{
    struct gateway_request *r;

    kith_progress("the message bus: %s", nats_why(b->nats));
    nats_close(b->nats);
    b->nats = NULL;
    b->attempt++;
    while ((r = TREE_FIRST(request_tree, &b->requests)) != NULL)
        fail_request(g, r);
    gateway_on_bus_change(g);
    gateway_feed_refresh(g);
    gateway_timer_set(g, &b->timer, clock_now_us(), maintain_connection, b);
}

static uint32_t find_own_server(const struct bus *details, struct bytes own_addr)
{
    for (uint32_t i = 0; i < details->servers_n; i++) {
        char host[256];
        const char *port;

        if (nats_socket_parse_address(details->servers[i], host, sizeof(host), &port) &&
            bytes_equal_str(own_addr, host))
            return i;
    }
    return 0;
}

static void try_next_server(struct gateway *g, struct gateway_bus *b)
{
    const struct bus *d = &b->details;
    uint32_t index = (find_own_server(d, g->directory->plan.host_addr) + b->attempt) % d->servers_n;
    struct buf why = {0};

    b->nats = nats_open(&(struct nats_config){.servers = &d->servers[index],
                                              .servers_n = 1,
                                              .key = d->key,
                                              .ca_pem = d->ca_cert,
                                              .name = d->user},
                        clock_now_us() + CONNECT_US, &why);
    if (b->nats) {
        kith_progress("connected to " BYTES_FMT, BYTES_ARG(d->servers[index]));
        b->awaits_output = false;
        gateway_watch(g, GATEWAY_SOURCE_BUS, nats_pollfd(b->nats).fd, EPOLLIN);
        gateway_on_bus_change(g);
    } else if (!b->has_warned) {
        kith_progress("cannot connect to the message bus: %s", buf_cstr(&why));
    }
    b->attempt += !b->nats;
    b->has_warned = !b->nats;
    buf_deinit(&why);
}

static void maintain_connection(struct gateway *g, void *user)
{
    struct gateway_bus *b = user;

    if (b->nats && nats_keepalive(b->nats) == NATS_LOST) {
        on_connection_lost(g, b);
        return;
    }
    if (!b->nats && b->details.servers_n && g->directory)
        try_next_server(g, b);
    gateway_timer_set(g, &b->timer, clock_now_us() + (b->nats ? KITH_SEC : RETRY_US),
                      maintain_connection, b);
}

void gateway_bus_start(struct gateway *g)
{
    g->bus = mem_alloc(sizeof(*g->bus));
    gateway_timer_set(g, &g->bus->timer, clock_now_us() + RETRY_US, maintain_connection, g->bus);
}

void gateway_bus_on_details(struct gateway *g, struct bytes encoded)
{
    struct gateway_bus *b = g->bus;
    struct arena mem = {0};
    struct bus details;
    struct wire_error err;

    if (bus_decode(&details, arena_bytes(&mem, encoded), &mem, &err) || !details.servers_n ||
        !details.key.len) {
        arena_deinit(&mem);
        return;
    }
    arena_deinit(&b->mem);
    b->mem = mem;
    b->details = details;
}

bool gateway_bus_receive(struct gateway *g)
{
    struct gateway_bus *b = g->bus;
    struct nats_frame f;

    for (int i = 0; b->nats && i < RECEIVE_MAX; i++) {
        int r = nats_next(b->nats, &f, /* until_us= */ 0);

        if (r == NATS_LOST)
            on_connection_lost(g, b);
        if (r)
            return false;
        dispatch_frame(g, b, &f);
    }
    return b->nats != NULL;
}

bool gateway_bus_flush(struct gateway *g)
{
    struct gateway_bus *b = g->bus;
    int r = b->nats ? nats_flush(b->nats, /* until_us= */ 0) : 0;

    if (r == NATS_LOST) {
        on_connection_lost(g, b);
    } else if (b->nats && b->awaits_output != (r == NATS_TIMEOUT)) {
        b->awaits_output = r == NATS_TIMEOUT;
        gateway_watch(g, GATEWAY_SOURCE_BUS, nats_pollfd(b->nats).fd,
                      b->awaits_output ? EPOLLIN | EPOLLOUT : EPOLLIN);
    }
    return r != NATS_TIMEOUT;
}
