#ifndef KITH_GOSSIP_COORDINATES_H
#define KITH_GOSSIP_COORDINATES_H
/*
 * The network coordinates of this peer and of the others (vivaldi.h).
 *
 * Measurements use the probes that are sent anyway. Some carry the prober's coordinates and its measured round trip,
 * and their responses carry the target's coordinates, so both ends learn from one probe. That applies to the first
 * COORDINATES_EAGER probes to a peer, and then to one in COORDINATES_EVERY. The median of the latest round trips is
 * used, because a retransmitted packet says nothing about distance (Ledlie, Gardner and Seltzer, 2007).
 *
 * A peer publishes its coordinates in its own row of the table coord, and only when they have moved so far that
 * estimates from the previous ones are off by a quarter (an eighth at each end). The interval between updates grows,
 * and depends on the cluster's size. All members together write at most one row per COORDINATES_ROWS_APART, including
 * their first rows. A small cluster writes one per member in COORDINATES_ROWS_SPREAD, and a stable cluster writes none.
 */
#include "core/gossip/common/vivaldi.h"
#include "core/state/turn.h"

#define COORDINATES_EAGER   8
#define COORDINATES_EVERY   8
#define COORDINATES_SAMPLES 5 /* round trips of one peer that the median is of */
/* Measurements before the place is worth telling. */
#define COORDINATES_SETTLED 16
/* Between two rows: doubles with each. */
#define COORDINATES_ROW_FIRST KITH_MIN
#define COORDINATES_ROW_MAX   (16 * KITH_MIN)
/* Of all peers together: a row costs each of them some 800 bytes where the cluster is large (broadcast.h). */
#define COORDINATES_ROWS_APART (1500 * KITH_MS)
/* Where packets are lost, so much seldomer: the rows of a thousand would hold up all else that is spread. */
#define COORDINATES_ROWS_LOSS 8
/* A row wakes each peer some ten times and its disk; nobody waits for places in a cluster where all probe many. */
#define COORDINATES_ROWS_SPREAD (2 * KITH_MIN)
/* A move that is no news, however near the others are. */
#define COORDINATES_MOVE_MIN_US 200
/* A peer that was not measured for so long is no neighbour any more. */
#define COORDINATES_FORGET (2 * KITH_MIN)

struct coordinates;

struct coordinates *coordinates_new(const struct ulid *self); /* borrowed */
void coordinates_free(struct coordinates *a);

/* A probe is about to go to a peer: adds what it is to carry. */
void coordinates_probe(struct coordinates *a, struct turn *t, const struct ulid *to,
                       struct probe *p);
/* It was answered after rtt_us (> 0). */
void coordinates_answered(struct coordinates *a, struct turn *t, const struct ulid *from,
                          const struct probe_ack *ack, kith_time rtt_us);
/* A peer's probe came: adds what its answer is to carry. */
void coordinates_probed(struct coordinates *a, struct turn *t, const struct ulid *from,
                        const struct probe *p, struct probe_ack *ack);

/* Writes its own row when it is due. alive: how many live members there are. loss: packets are lost, see
 * core_sees_loss(). */
void coordinates_time(struct coordinates *a, struct turn *t, size_t alive, bool loss);
kith_time coordinates_deadline(const struct coordinates *a);

/* The estimate for any two peers, this one among them or not; 0: not known. */
uint64_t coordinates_rtt_us(const struct coordinates *a, const struct state *state,
                            const struct ulid *from, const struct ulid *to);
/* Peers that told their place with a probe lately, in order of id: some twenty, and as random as the rings are. At
 * most COORDINATES_PEERS_MAX; returns how many. */
#define COORDINATES_PEERS_MAX 32
struct coordinates_peer {
    struct ulid id;
    struct coord place;
};
size_t coordinates_peers(const struct coordinates *a,
                         struct coordinates_peer ret[COORDINATES_PEERS_MAX]);
/* The place of a peer as it is known here. */
struct coord coordinates_place(const struct coordinates *a, const struct state *state,
                               const struct ulid *id);

#endif
