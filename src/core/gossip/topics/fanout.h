#ifndef KITH_GOSSIP_FANOUT_H
#define KITH_GOSSIP_FANOUT_H
/*
 * Distributes a message to many peers: chooses the direct recipients, and the range of further peers that each of them
 * serves (forwards the message to).
 *
 * Peers are arranged on a ring by id. A peer that has a message serves the peers between its own id and `range_end`;
 * the origin serves all. It sends directly to up to FANOUT_DIRECT peers. More are divided into FANOUT_PARTS ranges, and
 * the first peer of each range receives the message and serves the rest of that range. So each peer gets one copy, a
 * path has log(n) hops, and nothing loops because ranges only shrink. The forwarding peers differ by origin, and a peer
 * without subscribers forwards nothing. Each peer serves its range by its own view of the subscriptions, so it also
 * reaches new subscribers that the origin does not know.
 *
 * If many origins send continuously, each path is a permanent connection. Such traffic uses a narrow fan-out
 * (FANOUT_NARROW), which needs fewer connections but more hops.
 */
#include "lib/base/ulid.h"

#define FANOUT_DIRECT 12
#define FANOUT_PARTS  8
#define FANOUT_NARROW 2 /* replaces both limits above */
/* Up to this many unreliable peers at the start of a range get the message directly, and forward nothing. */
#define FANOUT_UNRELIABLE_MAX 2
#define FANOUT_MAX            (FANOUT_PARTS * (1 + FANOUT_UNRELIABLE_MAX))

struct fanout_target {
    struct ulid to;
    struct ulid range_end; /* exclusive end of the range that `to` serves; zero: no range */
};

/* Whether a peer should not be relied on for forwarding. */
typedef bool fanout_unreliable_fn(void *arg, const struct ulid *id);

struct fanout_options {
    bool narrow;
    fanout_unreliable_fn *is_unreliable; /* may be NULL */
    void *arg;                           /* passed to `is_unreliable` */
};

/* The largest number of recipients that are all sent to directly. */
size_t fanout_direct_max(bool narrow);

/*
 * Covers the peers strictly between `self` and `range_end` on the ring, or all except `self` if the two are equal.
 * `peers` is sorted in ascending order. Returns the number of direct recipients stored in `ret`. *ret_served is the
 * number of peers covered.
 */
size_t fanout_pick_targets(const struct ulid *peers, size_t n, const struct ulid *self,
                           const struct ulid *range_end, const struct fanout_options *options,
                           struct fanout_target ret[FANOUT_MAX], size_t *ret_served);

#endif
