#ifndef KITH_GOSSIP_BROADCAST_H
#define KITH_GOSSIP_BROADCAST_H
/*
 * Delivers a payload to every peer of a large cluster, once, and quickly even when frames are lost.
 *
 * A broadcast's id is its origin and a sequence number of that origin. A peer that receives a broadcast for the first
 * time merges its rows and immediately forwards it over its eager links (broadcast_tree.h), except to the sender and to
 * peers that are known to have it. It also announces the id on its own PUB, to which only neighbours subscribe. An
 * announced broadcast that does not arrive is pulled, on the connection of the pulling side. The delay before a pull
 * depends on who announced it:
 *
 * - An eager neighbour announces and sends at the same time, on two connections. If only the announcement has arrived,
 *   the payload was lost, and TCP retransmits it after 200 ms and a round trip. The peer pulls only if that is lost
 *   too: after BROADCAST_EAGER_WAIT and five quarters of a round trip, from the nearest neighbour that announced it.
 * - If no eager neighbour has announced it, the fault is further up the tree, and all peers below it miss the same
 *   payload. Each waits a random time from BROADCAST_LAZY_WAIT to BROADCAST_LAZY_WAIT_MAX, and the first to pull
 *   forwards it to the others.
 *
 * The first hops go to all neighbours, eager or not, until one in BROADCAST_SEEDS members has the payload. These seeds
 * shorten the paths to all others, and ensure that no subtree is missed if the tree changes at that moment. Each seed
 * costs about one copy. When probes return late, as they do under packet loss, it is one in BROADCAST_SEEDS_LOSS
 * (core_has_packet_loss()). A gap in an origin's numbers is pulled from the sender of the next broadcast.
 *
 * A peer is busy while broadcasts arrive less than BROADCAST_BUSY apart. It then saves frames in three ways:
 *
 * - It forwards at its next time event, which is due at once. So the broadcasts that had already arrived share a frame
 *   (cast_queue.h), and none waits for one that has not.
 * - It gathers announcements for BROADCAST_GATHER_BUSY.
 * - It does not pull what the tree is only slow to deliver (missing.h).
 *
 * During a surge of starting instances (core/peer/pacing.h), broadcasts wait BROADCAST_GATHER_SURGE for others to share
 * their frame, unless one has a row that cannot wait. Announcements are gathered for BROADCAST_ANNOUNCE_SURGE.
 *
 * Source: Plumtree (Leitao, Pereira, Rodrigues, 2007) for eager and lazy links, announcements and grafts. Here a graft
 * only pulls a payload; the beacons maintain the tree.
 *
 * The numbers seen from each origin stop loops and replays (origins.h). Limits: BROADCAST_HOPS_MAX hops; BROADCAST_KEEP
 * broadcasts, of BROADCAST_KEEP_BYTES in total, are kept for BROADCAST_KEEP_US to answer pulls; MISSING_MAX announced
 * broadcasts are tracked. Repair delivers anything beyond these limits.
 */
#include "core/gossip/broadcast/broadcast_tree.h"
#include "lib/base/token_bucket.h"

#define BROADCAST_KEEP          256
#define BROADCAST_KEEP_BYTES    (1u << 20)
#define BROADCAST_KEEP_US       (20 * KITH_SEC)
#define BROADCAST_HOPS_MAX      64
#define BROADCAST_SEEDS         50
#define BROADCAST_SEEDS_LOSS    10
#define BROADCAST_EAGER_WAIT    (230 * KITH_MS)
#define BROADCAST_LAZY_WAIT     (150 * KITH_MS)
#define BROADCAST_LAZY_WAIT_MAX (600 * KITH_MS)
/* An announcement is sent immediately after an idle period, and otherwise batched for this long. Under packet loss
 * each frame can block those behind it, and pulls wait longer than this anyway. */
#define BROADCAST_GATHER         (50 * KITH_MS)
#define BROADCAST_GATHER_BUSY    (250 * KITH_MS)
#define BROADCAST_BUSY           (100 * KITH_MS)
#define BROADCAST_GATHER_SURGE   (50 * KITH_MS)
#define BROADCAST_ANNOUNCE_SURGE KITH_SEC
/* Token bucket for serving pulls: broadcasts per second, and burst size. */
#define BROADCAST_PULLS       500
#define BROADCAST_PULLS_BURST 1000

struct broadcast;

struct broadcast *broadcast_new(struct core *core, const struct neighbours *links,
                                struct broadcast_tree *tree);
void broadcast_free(struct broadcast *b);
/* Call when the overlay switches to partial view, and back to full view. Stopping discards all broadcasts in flight. */
void broadcast_start(struct broadcast *b, struct turn *t);
void broadcast_stop(struct broadcast *b);

/* Broadcasts rows with this peer as the origin. The effects carry the current wait token. */
void broadcast_originate(struct broadcast *b, struct turn *t, const struct bytes *records,
                         uint32_t records_n);

/* Handles the messages `cast` (a broadcast), `have` (an announcement) and `graft` (a pull), and returns false for
 * other kinds. For a new `cast`, *ret_new has the rows to merge, in `mem`; otherwise it is empty. The caller must
 * then call broadcast_forward(). */
bool broadcast_receive(struct broadcast *b, struct turn *t, const struct incoming *in,
                       struct arena *mem, struct cast *ret_new);

/* Forwards the new broadcast from the last frame, if any. Set `with_rows` to false if a row lacks its owner's
 * signature, because receivers would blame this peer. The valid rows are then left to repair. */
void broadcast_forward(struct broadcast *b, struct turn *t, bool with_rows);

/* A peer is behind when this many announced broadcasts have not arrived. */
#define BROADCAST_BEHIND 16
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
