#ifndef KITH_GOSSIP_NEARBY_H
#define KITH_GOSSIP_NEARBY_H
/*
 * A fixed-size table of members that are candidates for this peer's low-latency overlay links (neighbours.h), each with
 * its smallest measured round trip. It allocates no memory. When the table is full, the farthest candidate is replaced
 * by a new one that is nearer or not measured yet.
 */
#include "lib/base/time.h"
#include "lib/base/ulid.h"

#define NEARBY_MAX 32
/* A candidate is dropped after this many unanswered pings. */
#define NEARBY_PINGS_MAX 4

struct nearby_entry {
    struct ulid id;        /* zero: free */
    kith_time rtt_us;      /* the smallest; 0: not measured */
    kith_time retry_at_us; /* no link request before this time, after a recent one */
    uint32_t pings_sent;
};

struct nearby { /* valid and empty when zeroed */
    struct nearby_entry entries[NEARBY_MAX];
};

/* Adds or updates a candidate. rtt_us is 0 if it was not measured. */
void nearby_update(struct nearby *n, const struct ulid *id, kith_time rtt_us);
/* Whether `id` is a candidate with a measured round trip. */
bool nearby_is_measured(const struct nearby *n, const struct ulid *id);
void nearby_forget(struct nearby *n, const struct ulid *id);
/* Excludes the candidate from nearby_find_nearest() until the given time. */
void nearby_defer(struct nearby *n, const struct ulid *id, kith_time until_us);

/* Returns the nearest measured candidate that is not in `except`, or NULL. */
const struct nearby_entry *nearby_find_nearest(const struct nearby *n, const struct ulid *except,
                                               size_t except_n, kith_time now_us);
/* Returns an unmeasured candidate that is not in `except`, or NULL. Counts a ping, which the caller must send. */
const struct nearby_entry *nearby_pick_unmeasured(struct nearby *n, const struct ulid *except,
                                                  size_t except_n);

#endif
