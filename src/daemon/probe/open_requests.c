#include "daemon/probe/open_requests.h"

#include "lib/base/ipaddr.h"
#include "workload/runtime/netlink.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <string.h>

/* <netinet/tcp.h> defines these states, but also an older struct tcp_info, so it is not included. */
#define STATE_ESTABLISHED 1
#define STATE_UNCONNECTED 7
#define STATE_LISTEN      10

struct count {
    const struct open_requests *query;
    uint32_t n;
};

static bool has_port(const struct open_requests *query, uint16_t port)
{
    for (uint32_t i = 0; i < query->ports_n; i++) {
        if (query->ports[i].port == port)
            return true;
    }
    return false;
}

static bool is_busy(const struct inet_diag_msg *socket, struct bytes attributes, uint32_t waited_ms)
{
    struct bytes raw_info = netlink_get(attributes, INET_DIAG_INFO);
    struct tcp_info info = {0};

    if (raw_info.len > 0) /* the size of tcp_info depends on the kernel */
        memcpy(&info, raw_info.data, raw_info.len < sizeof(info) ? raw_info.len : sizeof(info));
    bool unanswered =
        info.tcpi_bytes_received > 0 &&
        (!info.tcpi_bytes_sent || info.tcpi_last_data_recv < info.tcpi_last_data_sent);
    bool sending = info.tcpi_bytes_sent > 0 && info.tcpi_last_data_sent < OPEN_REQUESTS_SENDING_MS;
    bool reused = info.tcpi_last_data_recv < waited_ms && info.tcpi_last_data_sent < waited_ms;

    return !reused && (socket->idiag_wqueue > 0 || unanswered || sending);
}

static bool is_on_loopback(const struct inet_diag_msg *socket)
{
    if (socket->idiag_family == AF_INET)
        return ntohl(socket->id.idiag_src[0]) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return memcmp(socket->id.idiag_src, &in6addr_loopback, sizeof(in6addr_loopback)) == 0;
}

static bool listens_on(const struct inet_diag_msg *socket, struct bytes addr)
{
    char bound[INET6_ADDRSTRLEN];

    if (!addr.len || !inet_ntop(socket->idiag_family, socket->id.idiag_src, bound, sizeof(bound)))
        return true;
    struct bytes text = bytes_str(bound), mapped = bytes_str("::ffff:");

    if (bytes_starts(text, mapped))
        text = bytes_str(bound + mapped.len);
    return ipaddr_scope(text) == IPADDR_UNSPECIFIED || bytes_equal(text, addr);
}

static bool should_count(const struct open_requests *query, const struct inet_diag_msg *socket,
                         struct bytes attributes)
{
    if (query->listeners && !query->ports_n)
        return !is_on_loopback(socket);
    if (!has_port(query, ntohs(socket->id.idiag_sport)))
        return false;
    if (query->listeners)
        return listens_on(socket, query->addr);
    return query->proxied || is_busy(socket, attributes, query->waited_ms);
}

static void count_socket(void *arg, uint16_t type, struct bytes payload)
{
    struct count *count = arg;
    struct inet_diag_msg socket;
    struct bytes attributes = netlink_read_header(payload, &socket, sizeof(socket));

    count->n += type == SOCK_DIAG_BY_FAMILY && should_count(count->query, &socket, attributes);
}

uint32_t open_requests_count(const struct open_requests *query)
{
    static const uint8_t families[] = {AF_INET, AF_INET6};
    struct count count = {.query = query};
    struct netlink diag;

    if (netlink_open_at(&diag, NETLINK_SOCK_DIAG, query->pid) != 0)
        return 0;
    for (size_t i = 0; i < sizeof(families); i++) {
        struct inet_diag_req_v2 request = {.sdiag_family = families[i],
                                           .sdiag_protocol = query->udp ? IPPROTO_UDP : IPPROTO_TCP,
                                           .idiag_ext = 1 << (INET_DIAG_INFO - 1),
                                           .idiag_states =
                                               1U << (query->udp         ? STATE_UNCONNECTED
                                                      : query->listeners ? STATE_LISTEN
                                                                         : STATE_ESTABLISHED)};

        netlink_begin(&diag, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof(request));
        (void)netlink_call(&diag, count_socket, &count);
    }
    netlink_close(&diag);
    return count.n;
}
