#include "daemon/network/wireguard.h"

#include "core/network/network_range.h"
#include "core/pki/keys.h"
#include "lib/base/ascii.h"
#include "workload/runtime/netlink.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define SOCKET_DIR "/var/run/wireguard"
#define TIMEOUT_S  10

/* Returns NULL if the peer's address is unknown; the peer must then initiate the connection. */
static struct addrinfo *resolve_endpoint(const struct tunnel_peer *peer)
{
    char host[TUNNEL_PEER_HOST_MAX + 1], port[8];
    struct addrinfo *found = NULL;

    snprintf(host, sizeof host, BYTES_FMT, BYTES_ARG(peer->host));
    snprintf(port, sizeof port, "%u", peer->port);
    return getaddrinfo(host, port, &(struct addrinfo){.ai_socktype = SOCK_DGRAM}, &found) == 0
               ? found
               : NULL;
}

/* ---- the kernel ---- */

static void read_family_id(void *arg, uint16_t type, struct bytes payload)
{
    struct genlmsghdr header;

    (void)type;
    netlink_get_fixed(netlink_read_header(payload, &header, sizeof header), CTRL_ATTR_FAMILY_ID,
                      arg, sizeof(uint16_t));
}

static void put_peer(struct netlink *n, const struct wireguard_change *c,
                     const struct addrinfo *endpoint)
{
    uint16_t keepalive_s = c->keepalive ? WIREGUARD_KEEPALIVE_S : 0;
    size_t peers = netlink_nest(n, WGDEVICE_A_PEERS), peer = netlink_nest(n, 0);

    netlink_put(n, WGPEER_A_PUBLIC_KEY, c->peer->key.b, sizeof c->peer->key.b);
    netlink_put_u32(n, WGPEER_A_FLAGS,
                    c->remove ? WGPEER_F_REMOVE_ME : WGPEER_F_REPLACE_ALLOWEDIPS);
    if (endpoint != NULL)
        netlink_put(n, WGPEER_A_ENDPOINT, endpoint->ai_addr, endpoint->ai_addrlen);
    if (!c->remove) {
        netlink_put(n, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, &keepalive_s, sizeof keepalive_s);
        size_t list = netlink_nest(n, WGPEER_A_ALLOWEDIPS), one = netlink_nest(n, 0);

        netlink_put(n, WGALLOWEDIP_A_FAMILY, &(uint16_t){AF_INET}, sizeof(uint16_t));
        netlink_put_ipv4(n, WGALLOWEDIP_A_IPADDR, c->peer->block);
        netlink_put(n, WGALLOWEDIP_A_CIDR_MASK, &(uint8_t){BLOCK_SIZE_BITS}, sizeof(uint8_t));
        netlink_nest_end(n, one);
        netlink_nest_end(n, list);
    }
    netlink_nest_end(n, peer);
    netlink_nest_end(n, peers);
}

static int change_kernel(const struct wireguard_change *c, const struct addrinfo *endpoint)
{
    struct genlmsghdr find = {.cmd = CTRL_CMD_GETFAMILY, .version = 1};
    struct genlmsghdr set = {.cmd = WG_CMD_SET_DEVICE, .version = WG_GENL_VERSION};
    struct netlink n;
    uint16_t family = 0;
    int error = netlink_open(&n, NETLINK_GENERIC, /* groups= */ 0);

    if (error)
        return error;
    netlink_begin(&n, GENL_ID_CTRL, 0, &find, sizeof find);
    netlink_put_str(&n, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
    error = netlink_call(&n, read_family_id, &family);
    netlink_begin(&n, family, 0, &set, sizeof set);
    netlink_put_str(&n, WGDEVICE_A_IFNAME, c->link);
    if (c->device != NULL) {
        netlink_put_u32(&n, WGDEVICE_A_FLAGS, WGDEVICE_F_REPLACE_PEERS);
        netlink_put(&n, WGDEVICE_A_LISTEN_PORT, &c->device->port, sizeof c->device->port);
        netlink_put(&n, WGDEVICE_A_PRIVATE_KEY, c->device->secret.b, sizeof c->device->secret.b);
    }
    if (c->peer != NULL)
        put_peer(&n, c, endpoint);
    if (!error)
        error = netlink_call(&n, /* visit= */ NULL, /* arg= */ NULL);
    keys_wipe(n.request.data, n.request.len);
    netlink_close(&n);
    return error;
}

/* ---- wireguard-go ---- */

static void write_key(struct buf *out, const char *name, const struct key32 *key)
{
    buf_printf(out, "%s=", name);
    ascii_print_hex(out, bytes_of(key->b, sizeof key->b));
    buf_byte(out, '\n');
}

static void write_change(struct buf *out, const struct wireguard_change *c,
                         const struct addrinfo *endpoint)
{
    char host[NI_MAXHOST];

    buf_reserve(out, 1024); /* so that no reallocation leaves a copy of the key */
    buf_str(out, "set=1\n");
    if (c->device != NULL) {
        write_key(out, "private_key", &c->device->secret);
        buf_printf(out, "listen_port=%u\nreplace_peers=true\n", c->device->port);
    }
    if (c->peer != NULL)
        write_key(out, "public_key", &c->peer->key);
    if (endpoint != NULL && getnameinfo(endpoint->ai_addr, endpoint->ai_addrlen, host, sizeof host,
                                        NULL, 0, NI_NUMERICHOST) == 0)
        buf_printf(out, endpoint->ai_family == AF_INET6 ? "endpoint=[%s]:%u\n" : "endpoint=%s:%u\n",
                   host, c->peer->port);
    if (c->peer != NULL && c->remove)
        buf_str(out, "remove=true\n");
    else if (c->peer != NULL)
        buf_printf(
            out, "persistent_keepalive_interval=%u\nreplace_allowed_ips=true\nallowed_ip=%s/%u\n",
            c->keepalive ? WIREGUARD_KEEPALIVE_S : 0, ipv4_text(c->peer->block).s, BLOCK_SIZE_BITS);
    buf_byte(out, '\n');
}

static int change_userspace(int fd, const struct wireguard_change *c,
                            const struct addrinfo *endpoint)
{
    struct timeval timeout = {.tv_sec = TIMEOUT_S};
    struct buf text = {0};
    char response[64] = "";

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    write_change(&text, c, endpoint);
    int error = send(fd, text.data, text.len, MSG_NOSIGNAL) < 0 ||
                        recv(fd, response, sizeof response - 1, 0) < 0
                    ? errno
                    : 0;

    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    if (error || strncmp(response, "errno=", strlen("errno=")) != 0)
        return error ? error : EPROTO;
    return (int)labs(strtol(response + strlen("errno="), NULL, 10));
}

int wireguard_apply(const struct wireguard_change *change)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return errno;
    struct addrinfo *endpoint =
        change->peer != NULL && !change->remove ? resolve_endpoint(change->peer) : NULL;

    snprintf(at.sun_path, sizeof at.sun_path, SOCKET_DIR "/%s.sock", change->link);
    int error = connect(fd, (struct sockaddr *)&at, sizeof at) == 0
                    ? change_userspace(fd, change, endpoint)
                    : change_kernel(change, endpoint);

    close(fd);
    if (endpoint != NULL)
        freeaddrinfo(endpoint);
    return error;
}
