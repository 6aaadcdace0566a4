#ifndef KITH_GOSSIP_TOPIC_ROUTING_H
#define KITH_GOSSIP_TOPIC_ROUTING_H
/*
 * Chooses the path and the connection by which messages reach the peers that have subscribers. topic_quota.h decides
 * whether they may be sent.
 *
 * Paths. If at least TOPIC_ROUTING_DENSE_PERMILLE of the live peers have subscribers of a topic, its messages are
 * broadcast. In a small cluster (a full mesh) this peer's own PUB reaches all peers. Otherwise each peer forwards the
 * messages along the overlay's tree (broadcast_tree.h). So they use only a few, existing connections. With fewer
 * subscribers, messages go directly to those peers (fanout.h), and no other peer forwards them.
 *
 * Load reports (load/NAME) come every second from every host that has an endpoint. They use fewer connections and more
 * hops (FANOUT_NARROW).
 *
 * Connections. Messages have their own lane with its own connections, so that a flood delays nothing else. A single
 * message would have to wait for such a connection, which costs several round trips and a handshake at both ends. So a
 * small batch goes "express": over the overlay's link to that peer, or the PUB, if one exists. Express traffic is
 * limited to TOPIC_ROUTING_EXPRESS_BYTES a second, too little to delay anything. The excess uses the messages' own
 * lane. So does everything to the same peer for TOPIC_BATCHING_WARM afterwards, which preserves the order.
 *
 * For TOPIC_ROUTING_SETTLE after a membership change, a peer may not be subscribed to every PUB yet, so no PUB is used.
 */
#include "core/gossip/broadcast/overlay.h"
#include "core/gossip/topics/fanout.h"
#include "core/gossip/topics/interest.h"
#include "core/gossip/topics/topic_batching.h"

#define TOPIC_ROUTING_DENSE_PERMILLE  750
#define TOPIC_ROUTING_HOPS            8  /* default hop limit of a fan-out */
#define TOPIC_ROUTING_NARROW_HOPS     16 /* for load reports, whose fan-out is 2 */
#define TOPIC_ROUTING_TREE_HOPS       64 /* for broadcasts: the tree is deeper than a fan-out */
#define TOPIC_ROUTING_EXPRESS_BYTES   (64u << 10)
#define TOPIC_ROUTING_EXPRESS_LARGEST 4096
#define TOPIC_ROUTING_SETTLE          (3 * KITH_SEC)

struct topic_routing;

/* Whether the failure detector suspects a peer. Suspected peers are avoided as forwarders. */
typedef bool topic_routing_suspect_fn(void *arg, const struct ulid *id);

/* All arguments are borrowed, and must outlive the result. */
struct topic_routing *topic_routing_new(struct gossip_ctx *core, struct overlay *overlay,
                                        struct interest *interest,
                                        topic_routing_suspect_fn *suspect, void *arg);
void topic_routing_free(struct topic_routing *r);

struct topic_route { /* the next hops of a message */
    struct fanout_target to[FANOUT_MAX];
    size_t n;          /* entries in `to`; the PUB is one entry */
    size_t copies;     /* sent by this peer; the PUB counts once per receiver */
    uint8_t hops;      /* hop limit of those copies */
    bool is_broadcast; /* the targets have no ranges */
    bool out_of_hops;  /* the hop limit prevents further forwarding */
};

/* Routes a locally published message. `hops` is the hop limit, or 0 for the default. `words` is the parsed `topic`. */
void topic_routing_route(struct topic_routing *r, kith_time now_us, struct bytes topic,
                         const struct topic *words, uint8_t hops, struct topic_route *ret);
/* Routes a message received from the peer `from`. */
void topic_routing_route_next(struct topic_routing *r, struct bytes topic,
                              const struct topic *words, const struct topic_item *item,
                              const struct ulid *from, struct topic_route *ret);

/* Queues a message. An `urgent` one is not delayed for batching. */
void topic_routing_send(struct topic_routing *r, struct turn *t, const struct topic_route *route,
                        struct bytes message, bool urgent);

/* topic_routing_decode() decodes a topic_batch or topic_express into `mem`. It returns 0, TOPIC_ROUTING_OTHER for
 * other message kinds, or WIRE_BAD with *err set. */
enum { TOPIC_ROUTING_OTHER = WIRE_BAD + 1 };
int topic_routing_decode(struct topic_batch *ret, const struct incoming *in, struct arena *mem,
                         struct wire_error *err);

/* Call it when a member has died, left or returned. */
void topic_routing_on_members(struct topic_routing *r, kith_time now_us);

/* Sends the batches that are due. Call it at the end of each step, and at the deadline. */
void topic_routing_flush(struct topic_routing *r, struct turn *t);
kith_time topic_routing_deadline(const struct topic_routing *r);

struct topic_routing_counts {
    uint64_t express, broadcasts; /* express frames; publish requests that were broadcast */
};
const struct topic_routing_counts *topic_routing_counts(const struct topic_routing *r);
const struct topic_batching_counts *topic_routing_batch_counts(const struct topic_routing *r);

#endif
