#ifndef KITH_GOSSIP_BROADCAST_TREE_H
#define KITH_GOSSIP_BROADCAST_TREE_H
/*
 * Chooses the overlay links that carry payloads: one shared spanning tree of shortest paths from a root, so that a
 * payload reaches each peer once.
 *
 * Every BROADCAST_TREE_ROUND the root publishes a beacon with the round number and the distance 0. A peer that learns
 * of a new round chooses as its parent the neighbour with the shortest path to the root (the neighbour's reported
 * distance plus half its smallest round trip). It then publishes its own beacon, which names the parent, so a parent
 * learns its children. A link is eager if it leads to the parent or to a child. Within a round a peer moves only to a
 * parent that is nearer to the root than the distance that the peer itself has reported, so parents never form a cycle
 * (Perkins and Bhagwat, 1994: DSDV; Garcia-Luna-Aceves, 1993). If a new round arrives through another neighbour, the
 * peer waits briefly for its parent, so that a delayed beacon changes nothing.
 *
 * A peer that loses its parent and has no such neighbour reports that (BROADCAST_TREE_NO_PATH) to the peers below it,
 * which may have one. Until the next round it attaches to any neighbour that seems to have a path. That link carries
 * payloads, but no distances.
 *
 * At first, and when the root is lost, the root is the live member with the lowest id. A central root gives short
 * paths, so a root searches for a member that is nearer to the others and names it as its heir in a beacon. The heir
 * starts rounds with the next term. Of two roots the one with the higher term wins, and with equal terms the one with
 * the lower id.
 *
 * Plumtree (Leitao, Pereira, Rodrigues, 2007) builds the tree from the payloads themselves, but with several origins
 * each prunes links that another needs. Its lazy links and pulls (broadcast.h) deliver wherever the tree is broken.
 *
 * The sides of a partition replace their links to each other, so the overlay would stay split when it heals. Roots, and
 * peers that stay without one, therefore send some beacons to random members. A receiver with another root then
 * requests a link.
 *
 * Until the first beacon arrives, all links are eager.
 */
#include "core/gossip/overlay/neighbours.h"

#define BROADCAST_TREE_ROUND (5 * KITH_SEC)
/* The root counts as lost after this long without a new round. Any other root is then accepted. */
#define BROADCAST_TREE_ROOT_TIMEOUT (16 * KITH_SEC)
/* The distance of a peer without a path to the root. */
#define BROADCAST_TREE_NO_PATH UINT64_MAX
/* Cost added to each hop's latency, because under packet loss every hop may need a retransmission. */
#define BROADCAST_TREE_HOP_COST (10 * KITH_MS)
/* A root searches for a better root in each round. A root that was chosen as heir searches only once in this many
 * rounds, because a new root changes the whole tree. */
#define BROADCAST_TREE_SEARCH_EVERY 60
/* A root sends its beacon to a random member in so many rounds after it has become the root, or after the number of
 * live members has grown. Otherwise it does so once in BROADCAST_TREE_SEARCH_EVERY rounds. */
#define BROADCAST_TREE_SCOUT_ROUNDS 8

/* The contents of a neighbour's latest beacon. */
struct neighbour_beacon {
    struct ulid root, heir;
    uint32_t term;
    uint64_t round, distance_us;
    bool is_child; /* the neighbour has chosen this peer as its parent */
};

struct broadcast_tree {
    struct gossip_ctx *core;
    struct neighbours *links; /* borrowed */
    struct neighbour_beacon beacons[NEIGHBOURS_MAX];
    struct ulid root; /* zero if unknown */
    struct ulid heir; /* the root's designated successor, or zero */
    uint32_t term;
    uint64_t round;
    uint64_t distance_us;     /* BROADCAST_TREE_NO_PATH: no path; `parent` only carries payloads */
    uint64_t advertised_us;   /* the smallest distance that was published in this round */
    bool was_heir;            /* became the root as the previous root's heir */
    uint32_t root_rounds;     /* consecutive rounds as the root */
    uint32_t scout_rounds;    /* how many of the next rounds also go to a random member */
    size_t alive_count;       /* at this peer's previous round as the root */
    int parent;               /* neighbour slot; -1 for the root, or if there is no parent */
    kith_time round_start_us; /* when the current round was adopted */
    /* deadline for the parent's beacon of a new round, or KITH_NEVER */
    kith_time parent_deadline_us;
    kith_time next_round_us; /* next round, or next check whether to become the root */
    kith_time publish_at_us; /* time of a deferred beacon, or KITH_NEVER */
};

void broadcast_tree_init(struct broadcast_tree *tr, struct gossip_ctx *core,
                         struct neighbours *links);
void broadcast_tree_start(struct broadcast_tree *tr, struct turn *t);
void broadcast_tree_stop(struct broadcast_tree *tr);

/* Call when a slot (an index in struct neighbours) loses or gains its neighbour. */
void broadcast_tree_on_link_down(struct broadcast_tree *tr, struct turn *t, int slot);
void broadcast_tree_on_link_up(struct broadcast_tree *tr, struct turn *t, int slot);

/* Handles `beacon` and `prune` from the neighbour in this slot. Returns false for other kinds. */
bool broadcast_tree_receive(struct broadcast_tree *tr, struct turn *t, const struct incoming *in,
                            int slot);

uint32_t broadcast_tree_eager_mask(const struct broadcast_tree *tr); /* bitmask of slots */

void broadcast_tree_on_time(struct broadcast_tree *tr, struct turn *t);
kith_time broadcast_tree_deadline(const struct broadcast_tree *tr);

#endif
