#ifndef KITH_SIM_NET_H
#define KITH_SIM_NET_H
/*
 * The virtual network. It models connections as TCP and ZeroMQ provide them, not individual messages.
 *
 * - A connection is opened on demand, which takes NET_HANDSHAKE_TRIPS round trips (TCP, ZMTP, CURVE).
 * - Frames arrive in order. A lost packet delays its frame, and those behind it, by a retransmission timeout. As in
 *   Linux that is a round trip plus 200 ms, and doubles with each further loss.
 * - A partition holds frames back. A connection that has delivered nothing for NET_STALL (the transport's heartbeat)
 *   breaks. Frames in flight are lost, and it is reopened with backoff.
 * - A connection to a ROUTER is closed when its opener has sent nothing for NET_IDLE, as the transport does.
 * - The kernel of a killed daemon resets its connections, so the other side notices. A host without power is silent.
 * - Frames for a paused host wait for it.
 *
 * The distances between hosts are generated from the seed (a rack, a campus, several cities), or come from round trips
 * measured between real hosts. Host i is then at the location of measured host i modulo their number, in an order that
 * depends on the seed, and has its own last mile of 50 to 1,000 us each way. So 5,000 hosts on 490 measured ones are
 * ten or eleven per location.
 *
 * Partitions are checked when a frame is sent, and again when it arrives.
 */
#include "core/wire/effect.h"
#include "lib/base/rng.h"
#include "sim/faults.h"
#include "sim/sim_queue.h"

#define NET_HANDSHAKE_TRIPS 3
#define NET_STALL           (12 * KITH_SEC)
#define NET_RETRY_MIN       (100 * KITH_MS)
#define NET_RETRY_MAX       (2 * KITH_SEC)
#define NET_RTO_MIN         (200 * KITH_MS)
#define NET_IDLE            (20 * KITH_SEC)
/* Frames queued while a connection is down or stalled; more are dropped. */
#define NET_QUEUE_MAX 256
#define NET_NO_HOST   UINT32_MAX

enum net_role { NET_PROBE, NET_BULK, NET_PUB };

/* Selected by a URI's scheme. All transports behave the same, but each can be blocked separately. */
enum net_transport { NET_TCP, NET_WS, NET_IPC, NET_TRANSPORTS };

struct net;

/* The network state of a host, set by the simulation. */
struct net_host {
    bool rx_blocked; /* all incoming traffic is blocked */
    bool tx_blocked; /* all outgoing traffic is blocked */
    bool listens;    /* a daemon runs and has bound its sockets */
    bool power;      /* the kernel is up, and refuses connections to closed ports */
    bool paused;
    kith_time extra_us; /* latency added to everything it sends */
    uint32_t loss_ppm;  /* packet loss, in both directions */
    /* A bit per enum net_transport: connections to this host over it are blocked. */
    unsigned blocked_transports;
};

/* Round-trip times between locations, in us: [a * locations + b]. */
struct net_map {
    const uint32_t *rtt_us;
    uint32_t locations;
};

struct measure;

/* `map` is NULL, or borrowed until net_free(). */
struct net *net_new(uint32_t hosts, const struct net_map *map, struct rng *rng,
                    struct sim_queue *queue, struct fault_counts *counts);
/* Reports frames and connections to `m`, which is borrowed. */
void net_set_measure(struct net *n, struct measure *m);
void net_free(struct net *n);

/* The caller may modify the result, and then calls net_on_change(). */
struct net_host *net_host(struct net *n, uint32_t host);
void net_set_address(struct net *n, uint32_t host, struct bytes addr); /* host part of its URIs */
void net_set_partition(struct net *n, uint32_t from, uint32_t to, bool on);
bool net_is_partitioned(const struct net *n, uint32_t a, uint32_t b); /* in either direction */
kith_time net_one_way_us(const struct net *n, uint32_t a, uint32_t b);
/* Clears all partitions, packet loss and added latency. */
void net_heal(struct net *n, kith_time now_us);
/* Call after changing partitions or hosts. Resumes the stalled connections that can now deliver. */
void net_on_change(struct net *n, kith_time now_us);
kith_time net_changed_us(const struct net *n); /* time of the last net_on_change() */
/* Closes the host's sockets. With `silent`, hosts that are connected to it get no reset. */
void net_drop_host(struct net *n, uint32_t host, bool silent, kith_time now_us);
/* each with probability 1/2 */
void net_reset_connections(struct net *n, uint32_t host, kith_time now_us);

void net_send(struct net *n, uint32_t from, struct bytes uri, struct bytes frame, kith_time now_us);
void net_reply(struct net *n, uint32_t from, uint64_t route, struct bytes frame, kith_time now_us);
void net_publish(struct net *n, uint32_t from, struct bytes frame, kith_time now_us);
void net_subscribe(struct net *n, uint32_t from, struct bytes uri, bool on, kith_time now_us);

/* A delivered frame's origin and destination. */
struct net_arrival {
    uint32_t sender;
    uint32_t host;
    enum net_role role;
    bool is_reply;    /* arrived on a connection that the receiver opened */
    uint64_t route;   /* 0 for replies and published frames */
    struct bytes uri; /* of the connection's listening side */
};
/* Handles SIM_DELIVER, SIM_CONNECT, SIM_STALLED and SIM_IDLE. Returns true if the item's frame must be handed to the
 * host that *ret names. */
bool net_on_item(struct net *n, const struct sim_item *item, struct net_arrival *ret);

/* For SIM_LINK items: the URI of the connection. */
struct bytes net_uri(const struct net *n, uint64_t conn);

#endif
