#ifndef KITH_GOSSIP_NEWCOMERS_H
#define KITH_GOSSIP_NEWCOMERS_H
/*
 * Tracks newcomers, the peers that recently joined the cluster through this peer (their seed). A join is a `hello`
 * request and a `welcome` response. Until a newcomer has its own connections, the seed sends it all membership changes
 * on the connection of its hello, which `route` identifies.
 *
 * When many hosts start together, each would otherwise open a dozen connections before it knows the members, and
 * handshakes are most of the cost of a start. So a newcomer waits (NEWCOMERS_CONNECT_DELAY), and meanwhile exchanges
 * membership changes through its seed.
 *
 * Only the latest NEWCOMERS_MAX are kept. A dropped newcomer gets the changes a little later, from its neighbours.
 */
#include "core/state/turn.h"

#define NEWCOMERS_MAX 128
/* How long a newcomer is sent changes. By then it has its own connections, and has run anti-entropy. */
#define NEWCOMERS_TTL (5 * KITH_SEC)
/* A newcomer opens no lasting connections until its seed has reported no change of members for this time. */
#define NEWCOMERS_CONNECT_DELAY (400 * KITH_MS)
/* Upper limit of that wait, counted from the admission. */
#define NEWCOMERS_CONNECT_DELAY_MAX (1200 * KITH_MS)

struct newcomers {
    struct {
        uint64_t route;
        /* Identifies the disk write that the welcome waits for. No frame may overtake the welcome. */
        uint64_t token;
        kith_time until_us;
    } list[NEWCOMERS_MAX]; /* the oldest first */
    uint32_t n;
};

/* Records a peer that was admitted on this route. `token` is the store token that its welcome waits for. */
void newcomers_add(struct newcomers *nc, kith_time now_us, uint64_t route, uint64_t token);
/* Whether the peer at this route was admitted after `since_us`, which is at most NEWCOMERS_TTL ago. */
bool newcomers_has(const struct newcomers *nc, uint64_t route, kith_time since_us);
/* Removes expired entries, and returns whether any remain. */
bool newcomers_has_any(struct newcomers *nc, kith_time now_us);
/* Sends `news` (encoded membership rows) to all newcomers once this peer's rows are on disk. Also sends it to this
 * peer's own seed, unless `seed_uri` is empty. */
void newcomers_send(const struct newcomers *nc, struct turn *t, struct bytes news,
                    struct bytes seed_uri);

#endif
