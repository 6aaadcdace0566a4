#include "sim/net.h"

#include "core/state/hash.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include "sim/measure.h"

#include <stdlib.h>
#include <string.h>

struct queued_frame {
    struct queued_frame *next;
    bool is_reply;
    struct bytes frame;
};

struct conn {
    TREE_ENTRY(conn) by_uri;
    uint64_t uri_hash;
    uint32_t from;
    uint32_t to; /* NET_NO_HOST if no host has this address */
    enum net_role role;
    uint32_t transport; /* enum net_transport */
    struct bytes uri;   /* owned */
    uint64_t index;
    bool up, wanted, connecting;
    bool refused;   /* the opener has been notified that the connection is down */
    uint32_t epoch; /* incremented when it breaks, which invalidates frames in flight */
    kith_time last_arrival_us[2]; /* arrival of the newest frame per direction, to preserve order */
    kith_time stalled_us;         /* since when frames have been blocked; 0 if not stalled */
    kith_time backoff_us;
    kith_time used_us; /* when the opener last sent a frame */
    /* waiting for the connection, or for a partition to end */
    struct queued_frame *backlog, **backlog_end;
    size_t backlog_n;
};

TREE_HEAD(conn_tree, conn);

struct conns { /* in order of creation */
    struct conn **list;
    size_t n, cap;
};

/* The network's internal state for one host. */
struct net_node {
    TREE_ENTRY(net_node) by_name;
    uint32_t host;
    struct bytes name;
    struct conn_tree out; /* outgoing connections, by URI */
    struct conns opened;  /* the same, in order of creation */
    struct conns pub;     /* connections to its PUB socket */
    struct conns in;      /* connections to its ROUTER sockets */
    uint32_t location;
    uint32_t last_mile_us;
};

TREE_HEAD(end_tree, net_node);

struct net {
    uint32_t hosts_n;
    struct net_host *hosts;
    struct net_node *nodes;
    struct end_tree names;
    uint64_t *partitions; /* a bit for [from * hosts_n + to] */
    const struct net_map *map;
    uint32_t *latency_us; /* one way, symmetric, [i * hosts_n + j]; NULL with a map */
    struct conns conns;
    kith_time changed_us;
    size_t stalled_n; /* connections with stalled_us */
    struct measure *measure;
    struct rng *rng;
    struct sim_queue *queue;
    struct fault_counts *counts;
};

static void drop_backlog(struct conn *c);
static void net_set_stalled(struct net *n, struct conn *c, kith_time at_us);
static void flush_backlog(struct net *n, struct conn *c, kith_time at);

/* ---- locations and addresses ---- */

static int compare_node_names(const struct net_node *a, const struct net_node *b)
{
    return bytes_compare(a->name, b->name);
}
TREE_FUNCTIONS(end_tree, net_node, by_name, compare_node_names)

/* Each seed picks a scale: one rack, a campus, or several cities. */
static void generate_latencies(struct net *n)
{
    static const kith_time scales_us[] = {300, 3000, 40000};
    kith_time max_us = scales_us[rng_below(n->rng, 3)];
    size_t hosts = n->hosts_n;
    n->latency_us = mem_alloc(hosts * hosts * sizeof(*n->latency_us));
    for (size_t i = 0; i < hosts; i++) {
        for (size_t j = 0; j < i; j++) {
            uint32_t us = 50 + (uint32_t)rng_below(n->rng, (uint64_t)max_us);
            n->latency_us[i * hosts + j] = n->latency_us[j * hosts + i] = us;
        }
    }
}

static void assign_locations(struct net *n)
{
    uint32_t locations = n->map->locations, *order = mem_alloc(locations * sizeof(*order));
    for (uint32_t i = 0; i < locations; i++)
        order[i] = i;
    for (uint32_t i = locations - 1; i > 0; i--) {
        uint32_t j = (uint32_t)rng_below(n->rng, i + 1), swapped = order[i];
        order[i] = order[j];
        order[j] = swapped;
    }
    for (uint32_t i = 0; i < n->hosts_n; i++) {
        n->nodes[i].location = order[i % locations];
        n->nodes[i].last_mile_us = (uint32_t)rng_between(n->rng, 50, 1000);
    }
    mem_free(order);
}

static void net_place_hosts(struct net *n)
{
    if (n->map)
        assign_locations(n);
    else
        generate_latencies(n);
}

kith_time net_one_way_us(const struct net *n, uint32_t a, uint32_t b)
{
    if (!n->map)
        return n->latency_us[(size_t)a * n->hosts_n + b];
    const struct net_node *from = &n->nodes[a], *to = &n->nodes[b];
    return n->map->rtt_us[(size_t)from->location * n->map->locations + to->location] / 2 +
           from->last_mile_us + to->last_mile_us;
}

static kith_time net_rtt(const struct net *n, const struct conn *c)
{
    return 2 * net_one_way_us(n, c->from, c->to) + n->hosts[c->from].extra_us +
           n->hosts[c->to].extra_us;
}

void net_set_address(struct net *n, uint32_t host, struct bytes addr)
{
    struct net_node *node = &n->nodes[host];
    node->name = bytes_of(mem_copy(addr.data, addr.len), addr.len);
    TREE_INSERT(end_tree, &n->names, node);
}

static const char *const schemes[NET_TRANSPORTS] = {"tcp://", "ws://", "ipc://"};

/* Resolves SCHEME://HOST:PORT to a host, or NET_NO_HOST. The scheme gives the transport, and the port's last digit
 * the socket. */
static uint32_t net_resolve(struct net *n, struct bytes uri, enum net_role *ret_role,
                            uint32_t *ret_transport)
{
    size_t skip = 0;
    for (*ret_transport = 0; *ret_transport < NET_TRANSPORTS; ++*ret_transport) {
        skip = strlen(schemes[*ret_transport]);
        if (uri.len >= skip + 6 && memcmp(uri.data, schemes[*ret_transport], skip) == 0)
            break;
    }
    if (*ret_transport == NET_TRANSPORTS)
        return NET_NO_HOST;
    switch (uri.data[uri.len - 1]) {
    case '4':
        *ret_role = NET_PROBE;
        break;
    case '5':
        *ret_role = NET_PUB;
        break;
    default:
        *ret_role = NET_BULK;
        break;
    }
    struct net_node key = {.name = bytes_of(uri.data + skip, uri.len - skip - 5)};
    const struct net_node *node = TREE_FIND(end_tree, &n->names, &key);
    return node ? node->host : NET_NO_HOST;
}

static bool is_blocked(const struct net *n, uint32_t from, uint32_t to)
{
    size_t bit = (size_t)from * n->hosts_n + to;
    return n->partitions[bit / 64] >> (bit % 64) & 1 || n->hosts[from].tx_blocked ||
           n->hosts[to].rx_blocked;
}

static bool can_reach(const struct net *n, uint32_t from, uint32_t to)
{
    return !is_blocked(n, from, to) && n->hosts[from].power && n->hosts[to].power;
}

/* Like can_reach(), and also requires that the connection's transport is not blocked. */
static bool can_deliver(const struct net *n, const struct conn *c, uint32_t from, uint32_t to)
{
    return can_reach(n, from, to) && !(n->hosts[c->to].blocked_transports >> c->transport & 1);
}

static void count_blocked_frame(struct net *n, const struct conn *c, uint32_t from, uint32_t to)
{
    n->counts->n[FAULT_BLOCK_TRANSPORT] += n->hosts[c->to].blocked_transports >> c->transport & 1;
    if (is_blocked(n, from, to))
        n->counts->n[is_blocked(n, to, from) ? FAULT_PARTITION : FAULT_PARTITION_ONE_WAY]++;
}

/* ---- connections ---- */

static int conn_compare(const struct conn *a, const struct conn *b)
{
    if (a->uri_hash != b->uri_hash)
        return a->uri_hash < b->uri_hash ? -1 : 1;
    return bytes_compare(a->uri, b->uri);
}
TREE_FUNCTIONS(conn_tree, conn, by_uri, conn_compare)

static void conns_add(struct conns *list, struct conn *c)
{
    MEM_RESERVE_ONE(list->list, list->n, list->cap);
    list->list[list->n++] = c;
}

static void net_schedule(struct net *n, enum sim_kind kind, const struct conn *c, kith_time at,
                         bool is_reply, struct bytes data)
{
    struct sim_item item = {.at_us = at,
                            .kind = kind,
                            .host = is_reply ? c->from : c->to,
                            .a = c->index,
                            .b = c->epoch,
                            .c = is_reply,
                            .data = data};
    sim_queue_add(n->queue, &item);
}

static void schedule_link_event(struct net *n, const struct conn *c, bool up, kith_time at)
{
    struct sim_item item = {.at_us = at, .kind = SIM_LINK, .host = c->from, .a = c->index, .b = up};
    sim_queue_add(n->queue, &item);
}

static void set_link_state(struct net *n, struct conn *c, bool up)
{
    if (c->up != up && n->measure)
        measure_on_connection(n->measure, c->from, c->to, c->role, up);
    c->up = up;
}

static void start_connecting(struct net *n, struct conn *c, kith_time now)
{
    if (c->connecting || c->up || c->to == NET_NO_HOST)
        return;
    c->connecting = true;
    net_schedule(n, SIM_CONNECT, c, now + NET_HANDSHAKE_TRIPS * net_rtt(n, c) + 200, false,
                 (struct bytes){0});
}

/* Finds or creates the connection to `uri`, marks it as wanted, and starts connecting if needed. */
static struct conn *open_connection(struct net *n, uint32_t from, struct bytes uri, kith_time now)
{
    struct conn key = {.uri = uri, .uri_hash = hash64(uri)};
    struct conn *c = TREE_FIND(conn_tree, &n->nodes[from].out, &key);
    if (!c) {
        c = mem_alloc(sizeof(*c));
        c->from = from;
        c->uri = bytes_of(mem_copy(uri.data, uri.len), uri.len);
        c->uri_hash = key.uri_hash;
        c->to = net_resolve(n, uri, &c->role, &c->transport);
        c->index = n->conns.n;
        c->epoch = 1;
        c->backlog_end = &c->backlog;
        c->backoff_us = NET_RETRY_MIN;
        conns_add(&n->conns, c);
        conns_add(&n->nodes[from].opened, c);
        if (c->to != NET_NO_HOST)
            conns_add(c->role == NET_PUB ? &n->nodes[c->to].pub : &n->nodes[c->to].in, c);
        TREE_INSERT(conn_tree, &n->nodes[from].out, c);
    }
    c->wanted = true;
    start_connecting(n, c, now);
    return c;
}

/* Breaks a connection, losing its frames in flight, and reconnects if it is wanted. With `notify`, the opener gets a
 * link event. */
static void break_connection(struct net *n, struct conn *c, bool notify, kith_time now)
{
    bool was_up = c->up;
    set_link_state(n, c, false);
    c->connecting = false;
    c->epoch++;
    net_set_stalled(n, c, 0);
    c->last_arrival_us[0] = c->last_arrival_us[1] = 0;
    drop_backlog(c);
    c->refused = c->refused || (was_up && notify);
    if (was_up && notify)
        schedule_link_event(n, c, false, now + net_rtt(n, c) / 2);
    if (c->wanted) {
        c->connecting = true;
        net_schedule(n, SIM_CONNECT, c, now + c->backoff_us, false, (struct bytes){0});
    }
}

void net_subscribe(struct net *n, uint32_t from, struct bytes uri, bool on, kith_time now_us)
{
    struct conn *c = open_connection(n, from, uri, now_us);
    c->wanted = on;
    if (!on && c->to != NET_NO_HOST) {
        break_connection(n, c, false, now_us);
    }
}

static int compare_by_index(const void *a, const void *b)
{
    const struct conn *x = *(struct conn *const *)a, *y = *(struct conn *const *)b;
    return x->index < y->index ? -1 : x->index > y->index;
}

/*
 * Lists a host's incoming and outgoing connections, in order of creation. The caller frees the list.
 */
static struct conns list_connections(const struct net *n, uint32_t host)
{
    const struct net_node *node = &n->nodes[host];
    const struct conns *parts[] = {&node->opened, &node->pub, &node->in};
    struct conns all = {0};
    for (size_t p = 0; p < sizeof(parts) / sizeof(parts[0]); p++) {
        for (size_t i = 0; i < parts[p]->n; i++) {
            if (p == 0 || parts[p]->list[i]->from != host)
                conns_add(&all, parts[p]->list[i]);
        }
    }
    if (all.n > 0)
        qsort(all.list, all.n, sizeof(struct conn *), compare_by_index);
    return all;
}

/* Completes a connection attempt, or schedules a retry with backoff. */
static void finish_connecting(struct net *n, struct conn *c, kith_time now)
{
    c->connecting = false;
    if (!c->wanted || c->up)
        return;
    const struct net_host *to = &n->hosts[c->to];
    bool reached = can_deliver(n, c, c->from, c->to) && can_deliver(n, c, c->to, c->from) &&
                   !to->paused && to->listens;
    if (!reached) {
        bool refused =
            !to->listens && can_deliver(n, c, c->from, c->to) && can_deliver(n, c, c->to, c->from);
        if (refused && !c->refused)
            schedule_link_event(n, c, false, now);
        c->refused = c->refused || refused;
        count_blocked_frame(n, c, c->from, c->to);
        c->connecting = true;
        kith_time wait = c->backoff_us;
        c->backoff_us = kith_time_min(c->backoff_us * 2, NET_RETRY_MAX);
        net_schedule(n, SIM_CONNECT, c, now + wait, false, (struct bytes){0});
        return;
    }
    set_link_state(n, c, true);
    c->refused = false;
    c->backoff_us = NET_RETRY_MIN;
    schedule_link_event(n, c, true, now);
    if (c->role != NET_PUB)
        net_schedule(n, SIM_IDLE, c, now + NET_IDLE, false, (struct bytes){0});
    flush_backlog(n, c, now);
}

static void close_if_idle(struct net *n, struct conn *c, kith_time now)
{
    if (!c->up)
        return;
    if (now - c->used_us < NET_IDLE) {
        net_schedule(n, SIM_IDLE, c, c->used_us + NET_IDLE, false, (struct bytes){0});
        return;
    }
    c->wanted = false;
    break_connection(n, c, false, now);
}

/* ---- frames ---- */

static void drop_backlog(struct conn *c)
{
    while (c->backlog) {
        struct queued_frame *q = c->backlog;
        c->backlog = q->next;
        mem_free((void *)(uintptr_t)q->frame.data);
        mem_free(q);
    }
    c->backlog_end = &c->backlog;
    c->backlog_n = 0;
}

/* Queues a frame until the connection can deliver it. */
static void add_to_backlog(struct conn *c, bool is_reply, struct bytes frame)
{
    if (c->backlog_n >= NET_QUEUE_MAX)
        return;
    struct queued_frame *q = mem_alloc(sizeof(*q));
    q->is_reply = is_reply;
    q->frame = bytes_of(mem_copy(frame.data, frame.len), frame.len);
    *c->backlog_end = q;
    c->backlog_end = &q->next;
    c->backlog_n++;
}

/* Sets stalled_us, and maintains the count of stalled connections. */
static void net_set_stalled(struct net *n, struct conn *c, kith_time at_us)
{
    if (c->stalled_us != 0)
        n->stalled_n--;
    c->stalled_us = at_us;
    if (at_us != 0)
        n->stalled_n++;
}

static void stall_frame(struct net *n, struct conn *c, bool is_reply, struct bytes frame,
                        kith_time now)
{
    add_to_backlog(c, is_reply, frame);
    if (c->stalled_us == 0) {
        net_set_stalled(n, c, now);
        net_schedule(n, SIM_STALLED, c, now + NET_STALL, is_reply, (struct bytes){0});
    }
}

/* Returns the arrival time of a frame sent now, including retransmissions. */
static kith_time arrival_time(struct net *n, struct conn *c, bool is_reply, kith_time now)
{
    uint32_t from = is_reply ? c->to : c->from, to = is_reply ? c->from : c->to;
    kith_time base = net_one_way_us(n, from, to);
    kith_time at = now + base + n->hosts[from].extra_us +
                   (kith_time)rng_below(n->rng, (uint64_t)base / 4 + 20);
    if (n->hosts[from].extra_us > 0)
        n->counts->n[FAULT_LATENCY]++;
    uint64_t loss = n->hosts[from].loss_ppm + n->hosts[to].loss_ppm;
    kith_time rto = net_rtt(n, c) + NET_RTO_MIN;
    for (int tries = 0; tries < 6 && loss > 0 && rng_below(n->rng, 1000000) < loss; tries++) {
        at += rto;
        rto *= 2;
        n->counts->n[FAULT_LOSS]++;
    }
    if (at <= c->last_arrival_us[is_reply])
        at = c->last_arrival_us[is_reply] + 1;
    c->last_arrival_us[is_reply] = at;
    return at;
}

static void transmit_frame(struct net *n, struct conn *c, bool is_reply, struct bytes frame,
                           kith_time now)
{
    uint32_t from = is_reply ? c->to : c->from, to = is_reply ? c->from : c->to;
    if (c->stalled_us != 0 || !can_deliver(n, c, from, to)) {
        count_blocked_frame(n, c, from, to);
        stall_frame(n, c, is_reply, frame, now);
        return;
    }
    if (n->measure)
        measure_on_send(n->measure, from, to, frame, now);
    net_schedule(n, SIM_DELIVER, c, arrival_time(n, c, is_reply, now), is_reply, frame);
}

/*
 * Transmits the queued frames in order.
 */
static void flush_backlog(struct net *n, struct conn *c, kith_time at)
{
    struct queued_frame *list = c->backlog;
    c->backlog = NULL;
    c->backlog_end = &c->backlog;
    c->backlog_n = 0;
    while (list) {
        struct queued_frame *q = list;
        list = q->next;
        transmit_frame(n, c, q->is_reply, q->frame, at);
        mem_free((void *)(uintptr_t)q->frame.data);
        mem_free(q);
    }
}

void net_send(struct net *n, uint32_t from, struct bytes uri, struct bytes frame, kith_time now_us)
{
    struct conn *c = open_connection(n, from, uri, now_us);
    c->used_us = now_us;
    if (c->to == NET_NO_HOST)
        return;
    if (c->up)
        transmit_frame(n, c, false, frame, now_us);
    else
        add_to_backlog(c, false, frame);
}

void net_reply(struct net *n, uint32_t from, uint64_t route, struct bytes frame, kith_time now_us)
{
    uint64_t index = (route & UINT32_MAX) - 1;
    if (index >= n->conns.n)
        return;
    struct conn *c = n->conns.list[index];
    if (c->up && c->to == from && c->epoch == (uint32_t)(route >> 32))
        transmit_frame(n, c, true, frame, now_us);
}

void net_publish(struct net *n, uint32_t from, struct bytes frame, kith_time now_us)
{
    const struct conns *subscribers = &n->nodes[from].pub;
    for (size_t i = 0; i < subscribers->n; i++) {
        struct conn *c = subscribers->list[i];
        if (c->up && c->wanted)
            transmit_frame(n, c, true, frame, now_us);
    }
}

static bool net_deliver(struct net *n, struct conn *c, const struct sim_item *item,
                        struct net_arrival *ret)
{
    bool is_reply = item->c != 0;
    uint32_t from = is_reply ? c->to : c->from, to = is_reply ? c->from : c->to;
    if (c->stalled_us != 0 || !can_deliver(n, c, from, to)) {
        count_blocked_frame(n, c, from, to);
        stall_frame(n, c, is_reply, item->data, item->at_us);
        return false;
    }
    *ret = (struct net_arrival){.sender = from,
                                .host = to,
                                .role = c->role,
                                .is_reply = is_reply,
                                .route = is_reply ? 0 : ((uint64_t)c->epoch << 32) | (c->index + 1),
                                .uri = c->uri};
    return true;
}

/* ---- hosts and faults ---- */

struct net *net_new(uint32_t hosts, const struct net_map *map, struct rng *rng,
                    struct sim_queue *queue, struct fault_counts *counts)
{
    struct net *n = mem_alloc(sizeof(*n));
    n->hosts_n = hosts;
    n->hosts = mem_alloc(hosts * sizeof(*n->hosts));
    n->nodes = mem_alloc(hosts * sizeof(*n->nodes));
    n->partitions = mem_alloc(((size_t)hosts * hosts / 64 + 1) * sizeof(*n->partitions));
    n->map = map;
    n->rng = rng;
    n->queue = queue;
    n->counts = counts;
    for (uint32_t i = 0; i < hosts; i++)
        n->nodes[i].host = i;
    net_place_hosts(n);
    return n;
}

void net_set_measure(struct net *n, struct measure *m)
{
    n->measure = m;
}

bool net_is_partitioned(const struct net *n, uint32_t a, uint32_t b)
{
    return is_blocked(n, a, b) || is_blocked(n, b, a);
}

void net_free(struct net *n)
{
    for (size_t i = 0; i < n->conns.n; i++) {
        drop_backlog(n->conns.list[i]);
        mem_free((void *)(uintptr_t)n->conns.list[i]->uri.data);
        mem_free(n->conns.list[i]);
    }
    for (uint32_t i = 0; i < n->hosts_n; i++) {
        mem_free((void *)(uintptr_t)n->nodes[i].name.data);
        mem_free(n->nodes[i].opened.list);
        mem_free(n->nodes[i].pub.list);
        mem_free(n->nodes[i].in.list);
    }
    mem_free(n->conns.list);
    mem_free(n->nodes);
    mem_free(n->hosts);
    mem_free(n->partitions);
    mem_free(n->latency_us);
    mem_free(n);
}

struct net_host *net_host(struct net *n, uint32_t host)
{
    return &n->hosts[host];
}

struct bytes net_uri(const struct net *n, uint64_t conn)
{
    return n->conns.list[conn]->uri;
}

void net_set_partition(struct net *n, uint32_t from, uint32_t to, bool on)
{
    size_t bit = (size_t)from * n->hosts_n + to;
    uint64_t mask = UINT64_C(1) << (bit % 64);
    n->partitions[bit / 64] = on ? n->partitions[bit / 64] | mask : n->partitions[bit / 64] & ~mask;
}

kith_time net_changed_us(const struct net *n)
{
    return n->changed_us;
}

void net_on_change(struct net *n, kith_time now_us)
{
    n->changed_us = now_us;
    for (size_t i = 0; n->stalled_n > 0 && i < n->conns.n; i++) {
        struct conn *c = n->conns.list[i];
        if (!c->up || c->stalled_us == 0 || !can_deliver(n, c, c->from, c->to) ||
            !can_deliver(n, c, c->to, c->from))
            continue;
        /* Resume at the next retransmission. The timeout has doubled with each one since the stall began. */
        kith_time rto = NET_RTO_MIN, at = c->stalled_us + rto;
        while (at < now_us) {
            rto *= 2;
            at += rto;
        }
        net_set_stalled(n, c, 0);
        c->last_arrival_us[0] = c->last_arrival_us[1] = at;
        flush_backlog(n, c, at);
    }
}

void net_heal(struct net *n, kith_time now_us)
{
    memset(n->partitions, 0, ((size_t)n->hosts_n * n->hosts_n / 64 + 1) * sizeof(*n->partitions));
    for (uint32_t i = 0; i < n->hosts_n; i++) {
        n->hosts[i].extra_us = 0;
        n->hosts[i].loss_ppm = 0;
        n->hosts[i].rx_blocked = n->hosts[i].tx_blocked = false;
        n->hosts[i].blocked_transports = 0;
    }
    net_on_change(n, now_us);
}

void net_drop_host(struct net *n, uint32_t host, bool silent, kith_time now_us)
{
    struct conns all = list_connections(n, host);
    for (size_t i = 0; i < all.n; i++) {
        struct conn *c = all.list[i];
        if (c->from == host) {
            c->wanted = false;
            if (c->to != NET_NO_HOST)
                break_connection(n, c, false, now_us);
        } else if (c->up && !silent) {
            break_connection(n, c, true, now_us);
        }
    }
    mem_free(all.list);
}

void net_reset_connections(struct net *n, uint32_t host, kith_time now_us)
{
    struct conns all = list_connections(n, host);
    for (size_t i = 0; i < all.n; i++) {
        struct conn *c = all.list[i];
        if (c->up && rng_below(n->rng, 2) == 0) {
            n->counts->n[FAULT_RESET]++;
            break_connection(n, c, true, now_us);
        }
    }
    mem_free(all.list);
}

bool net_on_item(struct net *n, const struct sim_item *item, struct net_arrival *ret)
{
    struct conn *c = n->conns.list[item->a];
    if (item->b != c->epoch)
        return false;
    switch (item->kind) {
    case SIM_CONNECT:
        finish_connecting(n, c, item->at_us);
        return false;
    case SIM_STALLED:
        if (c->up && c->stalled_us != 0 && item->at_us - c->stalled_us >= NET_STALL)
            break_connection(n, c, true, item->at_us);
        return false;
    case SIM_IDLE:
        close_if_idle(n, c, item->at_us);
        return false;
    default:
        return net_deliver(n, c, item, ret);
    }
}
