#ifndef KITH_GOSSIP_COORDINATES_H
#define KITH_GOSSIP_COORDINATES_H
/*
 * The network coordinates of this peer and of the others (vivaldi.h).
 *
 * Measurements use the probes that are sent anyway. Some carry the prober's coordinates and its measured round trip,
 * and their responses carry the target's coordinates, so both ends learn from one probe. That applies to the first
 * COORDINATES_FIRST_PROBES probes to a peer, and then to one in COORDINATES_PROBE_STRIDE. The median of the latest
 * round trips is used, because a retransmitted packet says nothing about distance (Ledlie, Gardner and Seltzer, 2007).
 *
 * A peer publishes its coordinates in its own row of the table coord, and only when they have moved so far that
 * estimates from the previous ones are off by a quarter (an eighth at each end). The interval between updates grows,
 * and depends on the cluster's size. All members together write at most one row per COORDINATES_CLUSTER_INTERVAL,
 * including their first rows. A small cluster writes one per member in COORDINATES_MEMBER_INTERVAL, and a stable
 * cluster writes none.
 */
#include "core/gossip/common/vivaldi.h"
#include "core/state/turn.h"

#define COORDINATES_FIRST_PROBES 8
#define COORDINATES_PROBE_STRIDE 8
#define COORDINATES_SAMPLES      5 /* window of the median round trip, per peer */
/* Measurements needed before the coordinates are first published. */
#define COORDINATES_MIN_UPDATES 16
/* Interval between this peer's row writes. It doubles with each write. */
#define COORDINATES_BACKOFF_MIN KITH_MIN
#define COORDINATES_BACKOFF_MAX (16 * KITH_MIN)
/* Cluster-wide interval between row writes. In a large cluster, a row costs each peer about 800 bytes (broadcast.h). */
#define COORDINATES_CLUSTER_INTERVAL (1500 * KITH_MS)
/* Under packet loss, rows are written this many times less often. The rows of a thousand peers would delay all other
 * broadcasts. */
#define COORDINATES_LOSS_SLOWDOWN 8
/* Min interval per member. A row wakes each peer about ten times and causes a disk write, and in a small cluster
 * probes already carry most coordinates. */
#define COORDINATES_MEMBER_INTERVAL (2 * KITH_MIN)
/* A smaller movement is never published, however near the other peers are. */
#define COORDINATES_MOVE_MIN_US 200
/* A peer's samples are dropped after this long without a probe. */
#define COORDINATES_PEER_TTL (2 * KITH_MIN)

struct coordinates;

struct coordinates *coordinates_new(const struct ulid *self); /* borrowed */
void coordinates_free(struct coordinates *c);

/* Call before sending a probe. Adds the coordinates and the round trip to some probes. */
void coordinates_fill_probe(struct coordinates *c, struct turn *t, const struct ulid *to,
                            struct probe *p);
/* Records a probe's ack. `rtt_us` must be positive. */
void coordinates_on_ack(struct coordinates *c, struct turn *t, const struct ulid *from,
                        const struct probe_ack *ack, kith_time rtt_us);
/* Processes a received probe. If it carries coordinates, adds this peer's to the ack. */
void coordinates_on_probe(struct coordinates *c, struct turn *t, const struct ulid *from,
                          const struct probe *p, struct probe_ack *ack);

/* Writes this peer's row when it is due. `alive` is the number of live members, and `loss` is
 * gossip_ctx_has_packet_loss(). */
void coordinates_on_time(struct coordinates *c, struct turn *t, size_t alive, bool loss);
kith_time coordinates_deadline(const struct coordinates *c);

/* The estimated round trip between any two peers; 0 if unknown. */
uint64_t coordinates_rtt_us(const struct coordinates *c, const struct state *state,
                            const struct ulid *from, const struct ulid *to);
/* coordinates_list_peers() lists, in id order, the peers whose coordinates recently arrived with a probe or ack: a
 * pseudo-random sample of about twenty. Returns their number, at most COORDINATES_PEERS_MAX. */
#define COORDINATES_PEERS_MAX 32
struct coordinates_peer {
    struct ulid id;
    struct coord coord;
};
size_t coordinates_list_peers(const struct coordinates *c,
                              struct coordinates_peer ret[COORDINATES_PEERS_MAX]);
/* The latest known coordinates of a peer; zeroed if unknown. */
struct coord coordinates_get(const struct coordinates *c, const struct state *state,
                             const struct ulid *id);

#endif
