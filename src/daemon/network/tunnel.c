#include "daemon/network/tunnel.h"

#include "core/network/network_range.h"
#include "daemon/network/network_tool.h"
#include "daemon/network/wireguard.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "workload/runtime/netdev.h"
#include "workload/runtime/rundir.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SETUP_FILE   "tunnel"
#define DISCARD_PORT 9

#define HANDSHAKE_PERIOD (240 * KITH_MS)
#define HANDSHAKE_WINDOW (40 * KITH_MS)
#define HANDSHAKE_WAITS  4 /* a busy host can sleep through its window */

void tunnel_init(struct tunnel *t, const char *dir, const struct ulid *node)
{
    struct wire_error err;

    *t = (struct tunnel){.dir = dir};
    /* wireguard-go names its socket after the link, and hosts in namespaces of one machine share that directory. */
    snprintf(t->name, sizeof t->name, NETDEV_TUNNEL "%02x%02x%02x%02x", node->b[12], node->b[13],
             node->b[14], node->b[15]);
    if (tunnel_setup_decode(&t->setup, rundir_read(dir, SETUP_FILE, &t->mem), &t->mem, &err) != 0)
        t->setup = (struct tunnel_setup){0};
}

void tunnel_deinit(struct tunnel *t)
{
    arena_deinit(&t->mem);
}

/* Called before every change, so that a daemon that is killed during it leaves no stale record. */
static void remove_record(const struct tunnel *t)
{
    char path[RUNDIR_PATH_MAX];

    if (rundir_path(path, t->dir, SETUP_FILE, NULL))
        unlink(path);
}

void tunnel_forget(struct tunnel *t)
{
    remove_record(t);
    t->setup = (struct tunnel_setup){0};
}

static void save_setup(struct tunnel *t, const struct network_plan *plan, uint32_t link)
{
    struct tunnel_setup now = {link, plan->port, plan->behind_nat, plan->peers, plan->peers_n};
    struct buf encoded = {0};

    arena_reset(&t->mem);
    tunnel_setup_copy(&t->mem, &t->setup, &now);
    tunnel_setup_encode(&encoded, &now);
    (void)rundir_write(t->dir, SETUP_FILE, buf_bytes(&encoded), /* sync= */ false);
    buf_deinit(&encoded);
}

/* The peer with the same block and key. *at moves through the list, which is ordered by block. */
static const struct tunnel_peer *find_peer(const struct tunnel_peer *list, uint32_t n, uint32_t *at,
                                           const struct tunnel_peer *peer)
{
    while (*at < n && list[*at].block < peer->block)
        ++*at;
    return *at < n && list[*at].block == peer->block && !key32_compare(&list[*at].key, &peer->key)
               ? &list[*at]
               : NULL;
}

void tunnel_prune(struct tunnel *t, const struct network_plan *plan)
{
    struct tunnel_peer *peers = (struct tunnel_peer *)(uintptr_t)t->setup.peers; /* in t->mem */
    uint32_t at = 0, kept = 0;

    for (uint32_t i = 0; i < t->setup.peers_n; i++) {
        if (find_peer(plan->peers, plan->peers_n, &at, &peers[i]) != NULL) {
            peers[kept++] = peers[i];
            continue;
        }
        remove_record(t);
        if (wireguard_apply(&(struct wireguard_change){
                .link = t->name, .peer = &peers[i], .remove = true}) != 0)
            t->setup.link = 0;
    }
    t->setup.peers_n = kept;
}

static int create_link(struct tunnel *t, struct netlink *routes, struct buf *why)
{
    struct buf output = {0};

    tunnel_forget(t);
    if (netdev_add(routes, t->name, "wireguard") == 0)
        return 0;
    int status = network_tool_run((const char *[]){"wireguard-go", t->name, NULL},
                                  (struct bytes){0}, &output);

    if (status == NETWORK_TOOL_MISSING)
        buf_str(why, "the kernel has no WireGuard; load the module wireguard, or install the "
                     "package wireguard-go");
    else if (status != 0)
        buf_printf(why,
                   "the kernel has no WireGuard, and wireguard-go failed (" BYTES_FMT
                   "); it needs /dev/net/tun",
                   BYTES_ARG(network_tool_first_line(&output)));
    else
        log_line(LOG_WARN_, "the kernel has no WireGuard: wireguard-go carries the traffic between "
                            "hosts, which takes much more CPU");
    buf_deinit(&output);
    return status != 0;
}

static int bring_up(struct tunnel *t, struct netlink *routes, const struct network_plan *plan,
                    struct tunnel_mtu mtu)
{
    uint32_t gateway = block_gateway(plan->block);
    struct netdev_route range = {plan->range.base,  plan->range.bits, t->name,
                                 .source = gateway, .metric = 1,      .mtu = mtu.route};
    int error = netdev_prepare(t->name);

    if (!error)
        error = netdev_add_address(routes, t->name, gateway, gateway);
    if (!error)
        error = netdev_up(routes, t->name, mtu.link);
    return error ? error : netdev_change_route(routes, &range, /* add= */ true);
}

/* Starts a handshake. The peer would otherwise use its session with an earlier link of this host for 15 s. */
static void trigger_handshake(const struct tunnel_peer *peer)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(DISCARD_PORT),
                             .sin_addr = {htonl(block_gateway(peer->block))}};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0)
        return;
    (void)sendto(fd, "", 0, 0, (struct sockaddr *)&to, sizeof to);
    close(fd);
}

kith_time tunnel_handshake_delay_us(uint32_t own_block, uint32_t peer_block, kith_time wall_us)
{
    kith_time offset_us = own_block < peer_block ? 0 : HANDSHAKE_PERIOD / 2;
    kith_time phase_us = (wall_us + offset_us) % HANDSHAKE_PERIOD;

    return phase_us < HANDSHAKE_WINDOW ? 0 : HANDSHAKE_PERIOD - phase_us;
}

static void await_handshake_window(uint32_t own_block, uint32_t peer_block)
{
    for (int i = 0; i < HANDSHAKE_WAITS; i++) {
        kith_time delay_us = tunnel_handshake_delay_us(own_block, peer_block, clock_wall_us());

        if (!delay_us)
            return;
        usleep((useconds_t)delay_us);
    }
}

static int add_peers(struct tunnel *t, const struct network_plan *plan, bool *changed)
{
    uint32_t at = 0;
    int error = 0;

    for (uint32_t i = 0; i < plan->peers_n && !error; i++) {
        const struct tunnel_peer *peer = &plan->peers[i];
        const struct tunnel_peer *previous = find_peer(t->setup.peers, t->setup.peers_n, &at, peer);

        if (previous != NULL && previous->port == peer->port &&
            bytes_equal(previous->host, peer->host))
            continue;
        remove_record(t);
        *changed = true;
        await_handshake_window(plan->block, peer->block);
        error = wireguard_apply(&(struct wireguard_change){
            .link = t->name, .peer = peer, .keepalive = plan->behind_nat});
        if (!error)
            trigger_handshake(peer);
    }
    return error;
}

int tunnel_apply(struct tunnel *t, struct netlink *routes, const struct network_plan *plan,
                 struct tunnel_mtu mtu, struct buf *why)
{
    if (!if_nametoindex(t->name) && (!plan->peers_n || create_link(t, routes, why) != 0))
        return plan->peers_n > 0;
    uint32_t link = if_nametoindex(t->name);
    bool changed = t->setup.link != link || t->setup.port != plan->port ||
                   t->setup.behind_nat != plan->behind_nat;
    int error = 0;

    if (changed) {
        tunnel_forget(t);
        error = wireguard_apply(&(struct wireguard_change){.link = t->name, .device = plan});
    }
    if (!error)
        error = bring_up(t, routes, plan, mtu);
    if (!error)
        error = add_peers(t, plan, &changed);
    if (error) {
        tunnel_forget(t);
        buf_printf(why, "cannot configure WireGuard on UDP port %u: %s%s", plan->port,
                   strerror(error),
                   error == EADDRINUSE ? "; choose another port with --network-port" : "");
    } else if (changed) {
        save_setup(t, plan, link);
    }
    return error != 0;
}
