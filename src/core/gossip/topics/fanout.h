#ifndef KITH_GOSSIP_FANOUT_H
#define KITH_GOSSIP_FANOUT_H
/*
 * Distributes a message to many peers: chooses the peers that this one sends it to, and the range that each of them
 * serves.
 *
 * Peers are arranged on a ring by id. A peer that has a message serves the peers between its own id and `before`; the
 * origin serves all. It sends directly to up to FANOUT_DIRECT peers. More are divided into FANOUT_PARTS ranges, and the
 * first peer of each range receives the message and serves the rest of that range. So each peer gets one copy, a path
 * has log(n) hops, and nothing loops because ranges only shrink. The forwarding peers differ by origin, and a peer
 * without subscribers forwards nothing. Peers may have different views of who is subscribed. Each serves its range by
 * its own view, so it finds a new subscriber there.
 *
 * If many origins send continuously, each path is a permanent connection. Such traffic uses fewer of them:
 * FANOUT_SPARING at a time, directly or by ranges, with more hops.
 */
#include "lib/base/ulid.h"

#define FANOUT_DIRECT  12
#define FANOUT_PARTS   8
#define FANOUT_SPARING 2 /* instead of both */
#define FANOUT_AVOID                                                                               \
    2 /* a part's first peers, when they are better avoided, get the message and nothing to do */
#define FANOUT_MAX (FANOUT_PARTS * (1 + FANOUT_AVOID))

struct fanout {
    struct ulid to;
    struct ulid before; /* it serves what is between itself and this; zero: nothing */
};

/* Whether a peer is better not relied on. */
typedef bool fanout_avoid(void *arg, const struct ulid *id);

struct fanout_plan {
    bool sparing;
    fanout_avoid *avoid; /* NULL: nobody is */
    void *arg;           /* of avoid */
};

/* So many or fewer are sent to directly. */
size_t fanout_direct(bool sparing);

/*
 * `peers` rise. Those strictly between `self` and `before` on the ring are served; with before equal to self, all
 * but self. Returns how many to send to, at most FANOUT_MAX, in ret. *ret_served: how many peers that covers.
 */
size_t fanout(const struct ulid *peers, size_t n, const struct ulid *self,
              const struct ulid *before, const struct fanout_plan *plan,
              struct fanout ret[FANOUT_MAX], size_t *ret_served);

#endif
