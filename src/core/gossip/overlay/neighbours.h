#ifndef KITH_GOSSIP_NEIGHBOURS_H
#define KITH_GOSSIP_NEIGHBOURS_H
/*
 * The active view of a large cluster: a few members with which this peer keeps mutual connections. Two of them are near
 * by measured round trip, so that broadcasts take short hops. The others are random, so that the overlay stays
 * connected whatever fails.
 *
 * Sources: HyParView (Leitao, Pereira, Rodrigues, 2007) for symmetric links, urgent and optional requests, and
 * replacement by random members; X-BOT (Leitao et al., 2009) for exchanging neighbours for nearer ones, here between
 * two peers instead of four. near_search.h searches for near members. There is no passive view and no shuffling,
 * because the replicated member list is a complete passive view.
 *
 * A link is established when the other peer accepts the request. Both ping it every NEIGHBOURS_PING, and close it after
 * three consecutive pings without any frame from the other side, or if that side does not have the link. Responses
 * carry a digest of all rows: if two idle neighbours differ, they run anti-entropy. After a response with an equal
 * digest, one ping is skipped. A peer that is short of CPU time waits longer for pings and requests
 * (detector/local_health.h).
 *
 * Limits: NEIGHBOURS_MAX links, NEIGHBOURS_REQUESTS requests in flight, NEARBY_MAX candidates. A peer that accepted
 * more than NEIGHBOURS_WANTED + 1 links because others needed them closes the surplus later, since the cost of a
 * broadcast grows with its links. Links of the tree are closed last, because the peers below such a link lose their
 * parent. One near candidate is measured per NEIGHBOURS_EXPLORE, and one near link is requested per
 * NEIGHBOURS_NEAR_INTERVAL: each opens a connection, and a peer that is far from all others would keep trying all of
 * them.
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/overlay/nearby.h"

#define NEIGHBOURS_NEAR   2
#define NEIGHBOURS_WANTED 5
/* The limit for urgent requests. Optional ones are accepted up to NEIGHBOURS_WANTED + 1, because otherwise the last
 * peers to join would find no free slot. */
#define NEIGHBOURS_MAX      8
#define NEIGHBOURS_REQUESTS 8
#define NEIGHBOURS_PING     (5 * KITH_SEC)
#define NEIGHBOURS_PING_MIN (3 * KITH_SEC) /* for a ping sent early, with a beacon */
#define NEIGHBOURS_EXPLORE  (60 * KITH_SEC)
/* Timer slack for periodic work, so that it can share the wakeup of the probes, which run every second. */
#define NEIGHBOURS_SLACK         KITH_SEC
#define NEIGHBOURS_NEAR_INTERVAL (15 * KITH_SEC)
/* The search for near members begins when the first links have been pinged twice. The first round trip includes a
 * handshake, and the load of all hosts that start together. */
#define NEIGHBOURS_NEAR_FIRST (NEIGHBOURS_PING + NEIGHBOURS_SLACK + KITH_SEC)
/* During the warmup after its start, a peer explores more often. */
#define NEIGHBOURS_WARMUP         (30 * KITH_SEC)
#define NEIGHBOURS_EXPLORE_WARMUP (4 * KITH_SEC)
/* The round-trip time is the minimum of this many samples, which filters out transient delays. */
#define NEIGHBOURS_RTT_SAMPLES 8

struct neighbour {
    struct ulid id; /* zero: this slot is free */
    bool near;
    kith_time since_us;
    kith_time last_seen_us; /* when the neighbour's last frame arrived */
    kith_time rtts_us[NEIGHBOURS_RTT_SAMPLES];
    uint32_t sample_count;                /* total number of samples taken */
    uint32_t silent_rounds;               /* ping rounds since `last_seen_us` */
    uint64_t route;                       /* connection of the neighbour's last ping; 0: none yet */
    kith_time extra_ping_us;              /* time of an extra ping, or KITH_NEVER */
    uint64_t remote_digest, local_digest; /* state digests at the last pong */
    bool in_sync;                         /* the pong for the latest ping had this peer's digest */
    uint32_t mismatches;                  /* consecutive pongs with a different digest */
};

struct link_request {
    struct ulid id; /* zero: free */
    bool near;
    kith_time expires_us;
};

struct neighbours {
    struct gossip_ctx *core;
    bool enabled;
    /* The last byte of each slot's id, to rule out most other ids quickly. */
    uint8_t id_last_bytes[NEIGHBOURS_MAX];
    struct neighbour slots[NEIGHBOURS_MAX];
    struct ulid previous[NEIGHBOURS_MAX]; /* each slot's previous occupant */
    uint32_t added_mask, removed_mask;    /* bitmasks of slots, since neighbours_take_changes() */
    /* Bitmask of the slots that carry broadcast payloads, set by overlay.c. These links are closed last. */
    uint32_t eager_mask;
    struct link_request requests[NEIGHBOURS_REQUESTS];
    struct nearby nearby;
    kith_time started_us, next_ping_us, next_explore_us;
    kith_time tick_us;         /* when work is next due */
    kith_time deadline_us;     /* the wakeup deadline: `tick_us` plus any slack */
    kith_time near_request_us; /* earliest time to request a missing near link */
    bool has_synced;           /* anti-entropy with a neighbour has run since the start */
};

void neighbours_init(struct neighbours *n, struct gossip_ctx *core);

/* Starts to build links. Call it when the cluster has become large. */
void neighbours_start(struct neighbours *n, struct turn *t);
/* Closes all links. Call it when the cluster has become small, or this peer leaves. */
void neighbours_stop(struct neighbours *n, struct turn *t);

/* Handles the link_* messages. Returns false for other message kinds. */
bool neighbours_receive(struct neighbours *n, struct turn *t, const struct incoming *in);
/* Call it for each authenticated frame from a member. */
void neighbours_mark_seen(struct neighbours *n, const struct ulid *id, kith_time now_us);
/* Call it when a member's row or state has changed. */
void neighbours_on_member(struct neighbours *n, struct turn *t, const struct ulid *id);
/* Call it when a beacon (a periodic message along the broadcast tree) passes. Pings that are due soon are sent now,
 * because the beacon wakes the neighbours anyway. */
void neighbours_ping_early(struct neighbours *n, kith_time now_us);
/* If an outgoing connection to a neighbour has closed, pings that neighbour immediately. */
void neighbours_on_link(struct neighbours *n, struct turn *t, const struct event_link *link);

/* Returns bitmasks of the slots that were emptied and filled since the last call. `previous` has the ids of the
 * emptied ones. */
void neighbours_take_changes(struct neighbours *n, uint32_t *ret_removed, uint32_t *ret_added);

size_t neighbours_count(const struct neighbours *n);
int neighbours_find_slot(const struct neighbours *n, const struct ulid *id); /* -1: none */
bool neighbours_is_used(const struct neighbours *n, int slot);
/* neighbours_rtt_us() returns the minimum of the recent samples, or this value if there is none. */
#define NEIGHBOURS_RTT_UNKNOWN (200 * KITH_MS)
kith_time neighbours_rtt_us(const struct neighbours *n, int slot);
/* Sends to the neighbour in this slot, on this peer's outgoing connection. */
void neighbours_send(const struct neighbours *n, struct turn *t, int slot, enum wire_kind kind,
                     struct bytes payload);

/* Sends to a random live member that is no neighbour, if one is found. */
void neighbours_send_to_other(const struct neighbours *n, struct turn *t, enum wire_kind kind,
                              struct bytes payload);
/* Requests an urgent link to a member in another component of the overlay, although no link is missing. */
void neighbours_request_bridge(struct neighbours *n, struct turn *t, const struct ulid *id);

/* Sends on the mostly idle connection that the neighbour opened, or like neighbours_send() until a ping has arrived
 * on it. Packet loss there does not block the traffic of neighbours_send(). */
void neighbours_send_reverse(const struct neighbours *n, struct turn *t, int slot,
                             enum wire_kind kind, struct bytes payload);

void neighbours_on_time(struct neighbours *n, struct turn *t);
kith_time neighbours_deadline(const struct neighbours *n);

#endif
