#include "client/remote/port_check.h"

#include "lib/base/default_ports.h"
#include "lib/base/url.h"
#include "lib/os/clock.h"
#include "lib/os/listen.h"
#include "lib/os/tcp.h"

#include <errno.h>
#include <ifaddrs.h>
#include <jansson.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define READY        "kith-ports-1"
#define CHECK_US     (4 * KITH_SEC) /* a lost SYN is repeated after 1 s and 3 s */
#define RESPONSE_US  (60 * KITH_SEC)
#define INTERVAL_MS  50
#define DATAGRAM_MAX 64
#define PEER_PORTS   3 /* of the daemon, between hosts */
#define TCP_PORTS    4 /* with that of the mesh */
#define OWN_PORTS    5 /* with HTTP and DNS */

/* All hosts start at once, so the handshakes of an idle WireGuard tunnel can cross. Both ends then retry every 5 s. */
#define TUNNEL_CHECK_US (20 * KITH_SEC)

/* Offsets of the daemon's ports below its client port. */
static const uint16_t below_client[OWN_PORTS] = {4, 3, 0, 2, 1};

/* ---- the host's side ---- */

struct check_target {
    const char *address;
    uint16_t client_port;
    int fds[TCP_PORTS];    /* -1: the connection attempt has finished */
    int errors[TCP_PORTS]; /* 0: connected */
    bool udp_received;
};

struct check {
    struct check_target hosts[PORT_CHECK_HOSTS_MAX];
    int n, self;
    json_int_t nonce;
    const char *bind;
    int is_member, checks_mesh;
    int listeners[OWN_PORTS], raw, udp4, udp6;
};

static bool socket_address(struct sockaddr_storage *ret, socklen_t *ret_len, const char *address)
{
    struct buf text = {0};

    hostport_print(&text, bytes_str(address), PORT_WIREGUARD);
    bool ok = listen_parse(buf_cstr(&text), ret, ret_len) == 0;

    buf_deinit(&text);
    return ok;
}

static bool listen_tcp(struct check *c, struct buf *why)
{
    struct buf text = {0};
    bool ok = true;

    for (int i = 0; ok && i < (c->is_member ? PEER_PORTS : OWN_PORTS); i++) {
        buf_reset(&text);
        hostport_print(&text, bytes_str(i < PEER_PORTS ? c->bind : "127.0.0.1"),
                       PORT_CLIENT - below_client[i]);
        c->listeners[i] = listen_open(buf_cstr(&text), SOCK_STREAM, why);
        ok = c->listeners[i] >= 0;
    }
    buf_deinit(&text);
    return ok;
}

static bool prepare_check(struct check *c, json_t *request, struct buf *why)
{
    struct sockaddr_storage own;
    socklen_t len;
    json_t *hosts = NULL;
    bool ok = json_unpack(request, "{s:i, s:I, s:o, s?s, s?b, s?b}", "self", &c->self, "nonce",
                          &c->nonce, "hosts", &hosts, "bind", &c->bind, "member", &c->is_member,
                          "mesh", &c->checks_mesh) == 0 &&
              json_array_size(hosts) <= PORT_CHECK_HOSTS_MAX;

    for (; ok && c->n < (int)json_array_size(hosts); c->n++) {
        struct check_target *peer = &c->hosts[c->n];
        int port = 0;

        ok = json_unpack(json_array_get(hosts, (size_t)c->n), "[s, i]", &peer->address, &port) == 0;
        peer->client_port = (uint16_t)port;
    }
    if (!ok || c->self < 0 || c->self >= c->n ||
        !socket_address(&own, &len, c->hosts[c->self].address)) {
        buf_str(why, "the request is not valid: `kith setup USER@HOST` runs this command");
        return false;
    }
    c->bind = c->bind ? c->bind : c->hosts[c->self].address;
    c->udp4 = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    c->udp6 = socket(AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK, 0); /* fails where IPv6 is disabled */
    c->raw = socket(own.ss_family, SOCK_RAW | SOCK_NONBLOCK, IPPROTO_UDP);
    if (c->udp4 < 0 || c->raw < 0) {
        buf_printf(why, "cannot open a raw socket to check UDP: %s", strerror(errno));
        return false;
    }
    return c->hosts[c->self].client_port || listen_tcp(c, why);
}

static uint16_t tcp_port(const struct check_target *peer, int index)
{
    if (index == PEER_PORTS)
        return PORT_MESH_TLS;
    return (uint16_t)((peer->client_port ? peer->client_port : PORT_CLIENT) - below_client[index]);
}

static void connect_all(struct check *c)
{
    for (int i = 0; i < c->n; i++) {
        struct check_target *peer = &c->hosts[i];

        peer->udp_received = i == c->self;
        for (int p = 0; p < TCP_PORTS; p++) {
            peer->fds[p] =
                i == c->self || (p == PEER_PORTS && !c->checks_mesh)
                    ? -1
                    : tcp_connect(bytes_str(peer->address), tcp_port(peer, p), &peer->errors[p]);
            peer->errors[p] = peer->fds[p] >= 0 ? ETIMEDOUT : peer->errors[p];
        }
    }
}

/* The last byte is the sender's index. */
static size_t format_datagram(char *out, const struct check *c, int from, int to)
{
    return (size_t)snprintf(out, DATAGRAM_MAX, "kith %lld %d %c", (long long)c->nonce, to, from);
}

static void exchange_datagrams(struct check *c)
{
    char text[DATAGRAM_MAX], packet[2 * DATAGRAM_MAX];
    struct sockaddr_storage to;
    socklen_t to_len;

    for (int i = 0; i < c->n; i++) {
        if (i != c->self && socket_address(&to, &to_len, c->hosts[i].address))
            sendto(to.ss_family == AF_INET ? c->udp4 : c->udp6, text,
                   format_datagram(text, c, c->self, i), 0, (struct sockaddr *)&to, to_len);
    }
    size_t len = format_datagram(text, c, 0, c->self);
    ssize_t n;

    /* The bound is for a host that receives other UDP faster than this reads it. */
    for (int i = 0; i < 100000 && (n = recv(c->raw, packet, sizeof(packet), 0)) > 0; i++) {
        uint8_t from = (uint8_t)packet[n - 1];

        if ((size_t)n >= len && memcmp(packet + n - len, text, len - 1) == 0 && from < c->n)
            c->hosts[from].udp_received = true;
    }
}

/* Returns true when all TCP attempts have finished and a datagram has arrived from every host. */
static bool collect_results(struct check *c)
{
    bool finished = true;

    for (struct check_target *peer = c->hosts; peer < c->hosts + c->n; peer++) {
        for (int p = 0; p < TCP_PORTS; p++) {
            if (peer->fds[p] >= 0 && poll(&(struct pollfd){peer->fds[p], POLLOUT, 0}, 1, 0) > 0) {
                peer->errors[p] = tcp_connect_result(peer->fds[p]);
                close(peer->fds[p]);
                peer->fds[p] = -1;
            }
            finished &= peer->fds[p] < 0;
        }
        finished &= peer->udp_received;
    }
    return finished;
}

/* A list of [from, to, protocol, port, reason]. */
static void print_result(const struct check *c)
{
    json_t *failed = json_array();

    for (int i = 0; i < c->n; i++) {
        const struct check_target *peer = &c->hosts[i];

        for (int p = 0; p < TCP_PORTS; p++) {
            /* Nothing listens on the mesh's port until a service uses it. */
            if (peer->errors[p] && !(p == PEER_PORTS && peer->errors[p] == ECONNREFUSED))
                json_array_append_new(failed,
                                      json_pack("[iisis]", c->self, i, "TCP", tcp_port(peer, p),
                                                strerror(peer->errors[p])));
        }
        if (!peer->udp_received)
            json_array_append_new(failed, json_pack("[iisis]", i, c->self, "UDP", PORT_WIREGUARD,
                                                    "no datagram arrived"));
    }
    json_dumpfd(failed, STDOUT_FILENO, JSON_COMPACT);
    dprintf(STDOUT_FILENO, "\n");
    json_decref(failed);
}

static bool is_tunnel_address(const char *address)
{
    struct ifaddrs *all;
    char text[INET6_ADDRSTRLEN];
    bool found = false;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
        if (!i->ifa_addr || !(i->ifa_flags & IFF_POINTOPOINT))
            continue;
        socklen_t len = i->ifa_addr->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                           : sizeof(struct sockaddr_in);

        found = getnameinfo(i->ifa_addr, len, text, sizeof(text), NULL, 0, NI_NUMERICHOST) == 0 &&
                strcmp(text, address) == 0;
    }
    freeifaddrs(all);
    return found;
}

static void check_until_closed(struct check *c)
{
    kith_time until_us = clock_now_us() + (is_tunnel_address(c->bind) ? TUNNEL_CHECK_US : CHECK_US);
    bool printed = false;

    connect_all(c);
    do {
        exchange_datagrams(c);
        if (!printed && (collect_results(c) || clock_now_us() > until_us)) {
            print_result(c);
            printed = true;
        }
    } while (poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1, INTERVAL_MS) == 0);
}

/* The sockets stay open until the process exits, which it does next. */
bool port_check_serve(struct buf *why)
{
    const struct ssh_session input = {.fd = STDIN_FILENO};
    struct check c = {0};
    struct buf line = {0};

    ssh_read_line(&input, &line, RESPONSE_US);
    json_t *request = json_loads(buf_cstr(&line), 0, NULL);
    bool ok = prepare_check(&c, request, why);

    if (ok && dprintf(STDOUT_FILENO, READY "\n") > 0 && ssh_read_line(&input, &line, RESPONSE_US))
        check_until_closed(&c);
    json_decref(request);
    buf_deinit(&line);
    return ok;
}

/* ---- the user's side ---- */

static void send_requests(const struct port_check_host *hosts, uint32_t n)
{
    json_t *list = json_array();
    json_int_t nonce = clock_wall_us();

    for (uint32_t i = 0; i < n; i++)
        json_array_append_new(list, json_pack("[si]", hosts[i].address, hosts[i].client_port));
    for (uint32_t i = 0; i < n; i++) {
        json_t *request =
            json_pack("{s:i, s:I, s:O, s:s, s:b, s:b}", "self", i, "nonce", nonce, "hosts", list,
                      "bind", hosts[i].bind, "member", hosts[i].is_member, "mesh", true);
        char *text = json_dumps(request, JSON_COMPACT);

        ssh_send(&hosts[i].session, bytes_str(text));
        ssh_send(&hosts[i].session, bytes_str("\n"));
        free(text);
        json_decref(request);
    }
    json_decref(list);
}

static void read_result(const struct port_check_host *hosts, uint32_t n, uint32_t index,
                        struct arena *mem, struct buf *why)
{
    struct buf line = {0};

    ssh_read_line(&hosts[index].session, &line, RESPONSE_US);
    json_t *failed = json_loads(buf_cstr(&line), 0, NULL);

    if (!json_is_array(failed))
        buf_printf(why, "%s did not finish the port check\n", hosts[index].name);
    for (size_t i = 0; i < json_array_size(failed); i++) {
        const char *protocol, *reason;
        int from, to, port;

        if (json_unpack(json_array_get(failed, i), "[iisis]", &from, &to, &protocol, &port,
                        &reason) != 0 ||
            (uint32_t)from >= n || (uint32_t)to >= n)
            continue;
        struct port_path *path = &hosts[to].paths[from];

        if (port == PORT_MESH_TLS) {
            path->mesh_closed = true;
        } else if (path->closed < PORT_CHECK_PORTS) {
            path->closed++;
            path->tcp_closed |= strcmp(protocol, "TCP") == 0;
            path->problems =
                arena_printf(mem, "%s%s cannot reach %s at %s, %s port %d: %s\n",
                             path->problems ? path->problems : "", hosts[from].name, hosts[to].name,
                             hosts[to].address, protocol, port, reason);
        }
    }
    json_decref(failed);
    buf_deinit(&line);
}

bool port_check_run(struct port_check_host *hosts, uint32_t n, struct arena *mem, struct buf *why)
{
    size_t before = why->len;

    send_requests(hosts, n);
    for (uint32_t i = 0; i < n; i++) {
        hosts[i].paths = arena_array(mem, n, sizeof(*hosts[i].paths));
        if (ssh_read_until(&hosts[i].session, READY, RESPONSE_US))
            continue;
        buf_printf(why, "%s: ", hosts[i].name);
        ssh_abort(&hosts[i].session, why);
        buf_byte(why, '\n');
    }
    bool ready = why->len == before;

    for (uint32_t i = 0; ready && i < n; i++)
        ssh_send(&hosts[i].session, bytes_str("\n"));
    for (uint32_t i = 0; ready && i < n; i++)
        read_result(hosts, n, i, mem, why);
    for (uint32_t i = 0; i < n; i++)
        ssh_finish(&hosts[i].session, NULL, NULL);
    return why->len == before;
}
