#ifndef KITH_GOSSIP_TOPIC_ROUTING_H
#define KITH_GOSSIP_TOPIC_ROUTING_H
/*
 * Chooses the path and the connection by which messages reach the peers that have subscribers. storm.h decides whether
 * they may be sent.
 *
 * Paths. If at least TOPIC_ROUTING_DENSE of the live peers have subscribers of a topic, its messages go to all. In full
 * view this peer's own PUB reaches all of them. Otherwise each peer forwards them along the overlay's tree
 * (broadcast_tree.h). So they use only a few, existing connections. With fewer subscribers, messages go directly to
 * those peers (fanout.h), and no other peer forwards them.
 *
 * Load reports (load/NAME) come every second from every host that has an endpoint. They use fewer connections and more
 * hops (FANOUT_SPARING).
 *
 * Connections. Messages have their own lane with its own connections, so that a flood delays nothing else. A single
 * message would have to wait for such a connection, which costs several round trips and a handshake at both ends. So a
 * small batch goes "express": over the overlay's link to that peer, or the PUB, if one exists. Express traffic is
 * limited to TOPIC_ROUTING_EXPRESS_BYTES a second, too little to delay anything. The excess uses the messages' own
 * lane. So does everything to the same peer for TOPIC_BATCHING_WARM afterwards, which preserves the order.
 *
 * A peer that joined or left less than TOPIC_ROUTING_SETTLE ago may not be subscribed to every PUB yet, so no PUB is
 * used until then.
 */
#include "core/gossip/broadcast/overlay.h"
#include "core/gossip/topics/fanout.h"
#include "core/gossip/topics/interest.h"
#include "core/gossip/topics/topic_batching.h"

#define TOPIC_ROUTING_DENSE_PERMILLE  750
#define TOPIC_ROUTING_HOPS            8 /* of a message to few, unless its publisher says otherwise */
#define TOPIC_ROUTING_SPARING_HOPS    16 /* of a load report: two ways at each */
#define TOPIC_ROUTING_TREE_HOPS       64 /* of one to all: the tree is deeper than a fan-out */
#define TOPIC_ROUTING_EXPRESS_BYTES   (64u << 10)
#define TOPIC_ROUTING_EXPRESS_LARGEST 4096
#define TOPIC_ROUTING_SETTLE          (3 * KITH_SEC)

struct topic_routing;

/* Whether a peer is suspected: such a one is not relied on to pass messages on. */
typedef bool topic_routing_suspect(void *arg, const struct ulid *id);

/* All is borrowed for the routing's life. */
struct topic_routing *topic_routing_new(struct core *core, struct overlay *overlay,
                                        struct interest *interest, topic_routing_suspect *suspect,
                                        void *arg);
void topic_routing_free(struct topic_routing *c);

struct route { /* whom this peer sends a message to */
    struct fanout to[FANOUT_MAX];
    size_t n;      /* 0: to nobody; a PUB counts once */
    size_t copies; /* that leave this peer, a PUB counting for everybody who hears it */
    uint8_t hops;  /* of those copies */
    bool tree;     /* along it; `before` says nothing */
    bool ended;    /* there would be more to serve, but it was passed on too often */
};

/* Of messages published here. `hops`: how often they may be passed on; 0: as is usual. `words` is `topic`, split. */
void topic_routing_route(struct topic_routing *c, kith_time now_us, struct bytes topic,
                         const struct topic *words, uint8_t hops, struct route *ret);
/* Of a message that came from this peer. */
void topic_routing_route_on(struct topic_routing *c, struct bytes topic, const struct topic *words,
                            const struct topic_item *item, const struct ulid *from,
                            struct route *ret);

/* Queues a message; `urgent` ones do not wait for others. */
void topic_routing_send(struct topic_routing *c, struct turn *t, const struct route *route,
                        struct bytes message, bool urgent);

/* The items of a topic_batch or topic_express, in mem. TOPIC_ROUTING_OTHER: another kind. WIRE_BAD and *err: it is
 * bad. */
enum { TOPIC_ROUTING_OTHER = WIRE_BAD + 1 };
int topic_routing_open(struct topic_batch *ret, const struct incoming *in, struct arena *mem,
                       struct wire_error *err);

/* Some member died, left or came back. */
void topic_routing_members_changed(struct topic_routing *c, kith_time now_us);

/* Sends what is due. At the end of each step, and at the deadline. */
void topic_routing_flush(struct topic_routing *c, struct turn *t);
kith_time topic_routing_deadline(const struct topic_routing *c);

struct topic_routing_counts {
    uint64_t express, along_tree; /* frames that went so; publish requests that went to all */
};
const struct topic_routing_counts *topic_routing_counts(const struct topic_routing *c);
const struct topic_batching_counts *topic_routing_replication(const struct topic_routing *c);

#endif
