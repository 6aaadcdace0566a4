#include "daemon/network/conntrack.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>

#include "core/network/network_names.h"
#include "core/network/network_range.h"
#include "core/network/packet.h"
#include "core/network/ruleset.h"
#include "lib/base/arena.h"
#include "workload/runtime/netlink.h"

#include <linux/inet_diag.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/sock_diag.h>
#include <stdlib.h>

#define CONNTRACK(message) (NFNL_SUBSYS_CTNETLINK << 8 | (message))

struct flow {
    struct flow *next;
    struct bytes tuple;            /* the original direction, as the kernel wrote it */
    uint32_t client, dest, server; /* `dest` is the destination before DNAT, `server` after it */
    uint16_t client_port, dest_port;
    uint8_t protocol;
    bool translated, seen_reply;
    bool established; /* TCP, and the server has not closed its side */
    bool stream;      /* UDP, and more than one exchange */
    bool held;        /* it began while its port was asleep */
};

struct addresses {
    uint32_t *list;
    uint32_t n;
};

struct sweep {
    const struct network_plan *plan;
    struct addresses backends;
    struct flow *stale;
    struct arena mem;
};

static struct addresses list_backends(const struct network_plan *plan, struct arena *mem)
{
    struct addresses all = {0};
    size_t capacity = 0;

    for (uint32_t i = 0; i < plan->services_n; i++)
        capacity += plan->services[i].backends_n;
    for (uint32_t i = 0; i < plan->ports_n; i++)
        capacity += plan->ports[i].backends_n;
    all.list = arena_array(mem, capacity, sizeof *all.list);
    for (uint32_t i = 0; i < plan->services_n; i++)
        for (uint32_t k = 0; k < plan->services[i].backends_n; k++)
            all.list[all.n++] = plan->services[i].backends[k];
    for (uint32_t i = 0; i < plan->ports_n; i++)
        for (uint32_t k = 0; k < plan->ports[i].backends_n; k++)
            all.list[all.n++] = plan->ports[i].backends[k];
    ipv4_sort(all.list, all.n);
    return all;
}

static int compare_port(const void *key, const void *element)
{
    return host_port_compare(key, &((const struct plan_port *)element)->host_port);
}

static const struct plan_port *find_exact_port(const struct network_plan *plan, struct host_port at)
{
    return plan->ports_n
               ? bsearch(&at, plan->ports, plan->ports_n, sizeof *plan->ports, compare_port)
               : NULL;
}

const struct plan_port *conntrack_find_port(const struct network_plan *plan, struct host_port to)
{
    const struct plan_port *found = find_exact_port(plan, to);

    to.address = 0;
    return found != NULL ? found : find_exact_port(plan, to);
}

static bool is_port_served(const struct network_plan *plan, struct host_port at)
{
    const struct plan_port *found = conntrack_find_port(plan, at);

    return found != NULL && found->backends_n > 0;
}

static bool is_port_asleep(const struct network_plan *plan, struct host_port at)
{
    const struct plan_port *found = conntrack_find_port(plan, at);

    return found != NULL && found->asleep;
}

bool conntrack_needs_sweep(const struct network_plan *before, const struct network_plan *plan)
{
    struct arena mem = {0};
    struct addresses had = list_backends(before, &mem), has = list_backends(plan, &mem);
    /* `block` is this host's subnet; 0 means that no plan was in effect. */
    bool due = !before->block;

    for (uint32_t i = 0; i < had.n && !due; i++)
        due = !ipv4_is_listed(has.list, has.n, had.list[i]);
    for (uint32_t i = 0; i < before->running_n && !due; i++)
        due = !ipv4_is_listed(plan->running, plan->running_n, before->running[i]);
    for (uint32_t i = 0; i < plan->ports_n && !due; i++)
        due = plan->ports[i].host_port.protocol == PORT_PROTOCOL_UDP && plan->ports[i].backends_n &&
              !is_port_served(before, plan->ports[i].host_port);
    for (uint32_t i = 0; i < before->ports_n && !due; i++)
        due = before->ports[i].asleep && !is_port_asleep(plan, before->ports[i].host_port);
    arena_deinit(&mem);
    return due;
}

/* ---- entries ---- */

static struct flow read_flow(struct bytes attributes)
{
    struct flow f = {.tuple = netlink_get(attributes, CTA_TUPLE_ORIG)};
    struct bytes ip = netlink_get(f.tuple, CTA_TUPLE_IP),
                 ports = netlink_get(f.tuple, CTA_TUPLE_PROTO);
    struct bytes tcp = netlink_get(netlink_get(attributes, CTA_PROTOINFO), CTA_PROTOINFO_TCP);
    struct nf_ct_tcp_flags client;
    uint32_t status, mark;
    uint8_t state;

    f.client = netlink_get_ipv4(ip, CTA_IP_V4_SRC);
    f.dest = netlink_get_ipv4(ip, CTA_IP_V4_DST);
    f.server = netlink_get_ipv4(netlink_get(netlink_get(attributes, CTA_TUPLE_REPLY), CTA_TUPLE_IP),
                                CTA_IP_V4_SRC);
    netlink_get_fixed(ports, CTA_PROTO_NUM, &f.protocol, sizeof f.protocol);
    netlink_get_fixed(ports, CTA_PROTO_SRC_PORT, &f.client_port, sizeof f.client_port);
    netlink_get_fixed(ports, CTA_PROTO_DST_PORT, &f.dest_port, sizeof f.dest_port);
    netlink_get_fixed(attributes, CTA_STATUS, &status, sizeof status);
    netlink_get_fixed(tcp, CTA_PROTOINFO_TCP_STATE, &state, sizeof state);
    netlink_get_fixed(tcp, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, &client, sizeof client);
    netlink_get_fixed(attributes, CTA_MARK, &mark, sizeof mark);
    f.client_port = ntohs(f.client_port);
    f.dest_port = ntohs(f.dest_port);
    f.translated = ntohl(status) & IPS_DST_NAT;
    f.seen_reply = ntohl(status) & IPS_SEEN_REPLY;
    f.established = state == TCP_CONNTRACK_ESTABLISHED ||
                    ((state == TCP_CONNTRACK_FIN_WAIT || state == TCP_CONNTRACK_CLOSE_WAIT) &&
                     (client.flags & IP_CT_TCP_FLAG_CLOSE_INIT));
    f.stream = f.protocol == IPPROTO_UDP && (ntohl(status) & IPS_ASSURED);
    f.held = ntohl(mark) == RULESET_ASLEEP;
    return f;
}

static struct host_port destination_of(const struct flow *f)
{
    return (struct host_port){
        f->dest, f->protocol == IPPROTO_UDP ? PORT_PROTOCOL_UDP : PORT_PROTOCOL_TCP, f->dest_port};
}

static bool is_to_published_port(const struct network_plan *plan, const struct flow *f)
{
    return f->translated && range_is_container(plan->range, f->server) &&
           (!range_has(plan->range, f->dest) || f->dest == block_gateway(plan->block));
}

static bool is_stale(const struct sweep *s, const struct flow *f)
{
    const struct network_plan *p = s->plan;
    bool tcp = f->protocol == IPPROTO_TCP;

    if (f->held)
        return !is_port_asleep(p, destination_of(f));
    if (tcp && f->seen_reply && !f->established)
        return false; /* it is being closed, and its last data may be unread */
    if (range_is_container(p->range, f->client) &&
        !ipv4_is_listed(p->running, p->running_n, f->client) &&
        !ipv4_is_listed(p->pending, p->pending_n, f->client))
        return true;
    if (range_is_container(p->range, f->server))
        return !ipv4_is_listed(p->running, p->running_n, f->server) ||
               (f->translated && !f->established &&
                !ipv4_is_listed(s->backends.list, s->backends.n, f->server));
    return f->protocol == IPPROTO_UDP && !f->translated && !f->seen_reply &&
           is_port_served(p, destination_of(f));
}

static void collect_stale_flow(void *arg, uint16_t type, struct bytes payload)
{
    struct sweep *s = arg;
    struct nfgenmsg header;
    struct flow f = read_flow(netlink_read_header(payload, &header, sizeof header));

    (void)type;
    if (!f.tuple.len || !is_stale(s, &f))
        return;
    f.tuple = arena_bytes(&s->mem, f.tuple);
    f.next = s->stale;
    s->stale = arena_alloc(&s->mem, sizeof f);
    *s->stale = f;
}

/* ---- sockets ---- */

static void read_diag_message(void *arg, uint16_t type, struct bytes payload)
{
    (void)type;
    (void)netlink_read_header(payload, arg, sizeof(struct inet_diag_msg));
}

static void destroy_socket(struct netlink *diag, const struct flow *f)
{
    struct inet_diag_req_v2 request = {
        .sdiag_family = AF_INET,
        .sdiag_protocol = IPPROTO_TCP,
        .id = {.idiag_sport = htons(f->client_port),
               .idiag_dport = htons(f->dest_port),
               .idiag_src = {htonl(f->client)},
               .idiag_dst = {htonl(f->dest)},
               .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
    struct inet_diag_msg found = {0};

    /* Without such a connection the kernel finds a listener on the client's port, which must stay. */
    netlink_begin(diag, SOCK_DIAG_BY_FAMILY, 0, &request, sizeof request);
    if (netlink_call(diag, read_diag_message, &found) != 0 ||
        (found.idiag_state != TCP_ESTABLISHED && found.idiag_state != TCP_FIN_WAIT1 &&
         found.idiag_state != TCP_FIN_WAIT2))
        return;
    request.id.idiag_cookie[0] = found.id.idiag_cookie[0];
    request.id.idiag_cookie[1] = found.id.idiag_cookie[1];
    netlink_begin(diag, SOCK_DESTROY, 0, &request, sizeof request);
    (void)netlink_call(diag, /* visit= */ NULL, /* arg= */ NULL);
}

static void abort_client(const struct network_plan *plan, const struct flow *f,
                         struct buf *challenges)
{
    const struct plan_container *client = network_names_find_container(plan, f->client);
    struct netlink diag;

    if (is_to_published_port(plan, f) && !range_has(plan->range, f->client))
        packet_write_challenge(challenges, destination_of(f),
                               (struct host_port){f->client, PORT_PROTOCOL_TCP, f->client_port});
    if (client != NULL ? !client->pid
                       : f->client != block_gateway(plan->block) && !ipv4_is_loopback(f->client))
        return;
    if (netlink_open_at(&diag, NETLINK_SOCK_DIAG, client != NULL ? client->pid : 0) != 0)
        return;
    destroy_socket(&diag, f);
    netlink_close(&diag);
}

void conntrack_sweep(const struct network_plan *plan, struct buf *challenges)
{
    struct nfgenmsg header = {.nfgen_family = AF_INET};
    struct sweep s = {.plan = plan};
    struct netlink n;

    if (netlink_open(&n, NETLINK_NETFILTER, /* groups= */ 0) != 0)
        return;
    s.backends = list_backends(plan, &s.mem);
    netlink_begin(&n, CONNTRACK(IPCTNL_MSG_CT_GET), NLM_F_DUMP, &header, sizeof header);
    (void)netlink_call(&n, collect_stale_flow, &s);
    for (const struct flow *f = s.stale; f != NULL; f = f->next) {
        netlink_begin(&n, CONNTRACK(IPCTNL_MSG_CT_DELETE), 0, &header, sizeof header);
        netlink_put(&n, CTA_TUPLE_ORIG | NLA_F_NESTED, f->tuple.data, f->tuple.len);
        (void)netlink_call(&n, /* visit= */ NULL, /* arg= */ NULL);
        if (f->established)
            abort_client(plan, f, challenges);
    }
    netlink_close(&n);
    arena_deinit(&s.mem);
}

/* ---- clients of published ports ---- */

struct client_scan {
    const struct network_plan *plan;
    conntrack_visitor *visit;
    void *arg;
};

static void visit_client(void *arg, uint16_t type, struct bytes payload)
{
    const struct client_scan *s = arg;
    struct nfgenmsg header;
    struct flow f = read_flow(netlink_read_header(payload, &header, sizeof header));
    const struct plan_port *port =
        is_to_published_port(s->plan, &f) ? conntrack_find_port(s->plan, destination_of(&f)) : NULL;

    (void)type;
    if (port != NULL && ipv4_is_listed(s->plan->running, s->plan->running_n, f.server))
        s->visit(s->arg, port, f.established || f.stream);
}

int conntrack_visit_clients(const struct network_plan *plan, conntrack_visitor *visit, void *arg)
{
    struct nfgenmsg header = {.nfgen_family = AF_INET};
    struct netlink n;
    int error = netlink_open(&n, NETLINK_NETFILTER, /* groups= */ 0);

    if (error)
        return error;
    netlink_begin(&n, CONNTRACK(IPCTNL_MSG_CT_GET), NLM_F_DUMP, &header, sizeof header);
    netlink_put_u32(&n, CTA_STATUS, htonl(IPS_DST_NAT)); /* a filter, which old kernels ignore */
    error = netlink_call(&n, visit_client, &(struct client_scan){plan, visit, arg});
    netlink_close(&n);
    return error;
}
