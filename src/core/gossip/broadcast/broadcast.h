#ifndef KITH_GOSSIP_BROADCAST_H
#define KITH_GOSSIP_BROADCAST_H
/*
 * Delivers a payload of rows to every peer of a large cluster, once, and quickly even when frames are lost. It is based
 * on Plumtree (Leitao, Pereira, Rodrigues, 2007). Eager links form a spanning tree (broadcast_tree.h) and carry
 * payloads. The other, lazy links normally carry only announcements. On the wire, a broadcast is `broadcast_message`,
 * an announcement is `broadcast_have`, and a pull is `graft`. Unlike in Plumtree, a graft does not change the tree.
 *
 * A broadcast's id is its origin and a sequence number of that origin. A peer that receives a new broadcast merges its
 * rows and immediately forwards it over its eager links, except to peers that are known to have it. It also announces
 * the id on its PUB socket, to which only neighbours subscribe. An announced broadcast that does not arrive is pulled,
 * on the connection of the pulling side. The delay before a pull depends on who announced it:
 *
 * - An eager neighbour announces and sends at the same time, on two connections. If only the announcement has arrived,
 *   the payload was lost, and TCP retransmits it after 200 ms and a round trip. The peer pulls only if that is lost
 *   too: after BROADCAST_EAGER_WAIT and 1.25 round trips, from the nearest neighbour that announced it.
 * - If no eager neighbour has announced it, the fault is further up the tree, and a whole subtree misses the payload.
 *   Each peer waits a random time from BROADCAST_LAZY_WAIT to BROADCAST_LAZY_WAIT_MAX, and the first to pull forwards
 *   it to the others.
 *
 * The first hops are flooded to all neighbours, until one in BROADCAST_FLOOD_RATIO members has the payload
 * (BROADCAST_FLOOD_RATIO_LOSS under packet loss). This shortens the paths to all others, and ensures that no subtree is
 * missed if the tree changes at that moment. It costs about one copy per flooded peer. A gap in an origin's numbers is
 * pulled from the sender of the next broadcast.
 *
 * A peer is busy while broadcasts arrive less than BROADCAST_BUSY_GAP apart. It then saves frames in three ways:
 *
 * - It forwards at its next time event, which is due at once. So the broadcasts that have already arrived share a frame
 *   (forward_queue.h), without waiting for more.
 * - It batches announcements for BROADCAST_ANNOUNCE_BUSY.
 * - It postpones pulls while the tree is merely slow (pull_queue.h).
 *
 * During a surge of starting instances (core/peer/pacing.h), broadcasts are batched for BROADCAST_BATCH_SURGE, unless a
 * row is urgent, and announcements for BROADCAST_ANNOUNCE_SURGE.
 *
 * The numbers seen from each origin stop loops and replays (broadcast_dedup.h). The hop count, the cache that serves
 * pulls, and the number of pending pulls are bounded. Repair (anti-entropy) delivers anything beyond these limits.
 */
#include "core/gossip/broadcast/broadcast_tree.h"
#include "lib/base/token_bucket.h"

#define BROADCAST_CACHE_MAX        256
#define BROADCAST_CACHE_BYTES      (1u << 20)
#define BROADCAST_CACHE_TTL        (20 * KITH_SEC)
#define BROADCAST_HOPS_MAX         64
#define BROADCAST_FLOOD_RATIO      50
#define BROADCAST_FLOOD_RATIO_LOSS 10
#define BROADCAST_EAGER_WAIT       (230 * KITH_MS)
#define BROADCAST_LAZY_WAIT        (150 * KITH_MS)
#define BROADCAST_LAZY_WAIT_MAX    (600 * KITH_MS)
/* A burst, such as the placements of a large deploy, may exceed the cache by this factor for this long. Otherwise its
 * end would evict its beginning before the first pull is due. */
#define BROADCAST_BURST_FACTOR 16
#define BROADCAST_BURST_AGE    (5 * KITH_SEC)
/* An announcement is sent immediately after an idle period, and otherwise batched for this long. Under packet loss
 * each frame can block those behind it, and pulls wait longer than this anyway. */
#define BROADCAST_ANNOUNCE_DELAY (50 * KITH_MS)
#define BROADCAST_ANNOUNCE_BUSY  (250 * KITH_MS)
#define BROADCAST_BUSY_GAP       (100 * KITH_MS)
#define BROADCAST_BATCH_SURGE    (50 * KITH_MS)
#define BROADCAST_ANNOUNCE_SURGE KITH_SEC
/* Token bucket for serving pulls: broadcasts per second, and burst size. */
#define BROADCAST_PULLS_PER_SEC 500
#define BROADCAST_PULLS_BURST   1000

struct broadcast;

struct broadcast *broadcast_new(struct gossip_ctx *core, const struct neighbours *links,
                                struct broadcast_tree *tree);
void broadcast_free(struct broadcast *b);
/* Call when the overlay switches to partial view, and back to full view. Stopping discards all broadcasts in flight. */
void broadcast_start(struct broadcast *b, struct turn *t);
void broadcast_stop(struct broadcast *b);

/* Broadcasts rows with this peer as the origin. The frames are held until the disk write identified by t->out->wait
 * has finished. */
void broadcast_originate(struct broadcast *b, struct turn *t, const struct bytes *records,
                         uint32_t records_n);

/* Handles the messages `broadcast_message` (a broadcast), `broadcast_have` (an announcement) and `graft` (a pull), and
 * returns false for other kinds. For a new `broadcast_message`, *ret_new has the rows to merge, in `mem`; otherwise it
 * is empty. The caller must then call broadcast_forward(). */
bool broadcast_receive(struct broadcast *b, struct turn *t, const struct incoming *in,
                       struct arena *mem, struct broadcast_message *ret_new);

/* Forwards the new broadcast from the last frame, if any. Set `with_rows` to false if a row lacks its owner's
 * signature, because receivers would blame this peer. The valid rows are then left to repair. */
void broadcast_forward(struct broadcast *b, struct turn *t, bool with_rows);

/* A peer is behind when this many announced broadcasts have not arrived. */
#define BROADCAST_BEHIND_COUNT 16
bool broadcast_is_behind(const struct broadcast *b);
/* Flushes the forwarding queues at the next time event, which becomes due immediately. */
void broadcast_forward_now(struct broadcast *b, kith_time now_us);

/* Call when a neighbour is removed. `slot` is its index in struct neighbours. */
void broadcast_on_link_down(struct broadcast *b, int slot);
/* Announces the recent broadcasts to a new neighbour. */
void broadcast_on_link_up(struct broadcast *b, struct turn *t, int slot);

void broadcast_on_time(struct broadcast *b, struct turn *t);
kith_time broadcast_deadline(const struct broadcast *b);

#endif
