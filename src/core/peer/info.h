#ifndef KITH_PEER_INFO_H
#define KITH_PEER_INFO_H
/*
 * The data of `kith host info`. Each part adds its counters, and this module adds those that belong to no part.
 * Counters from outside the state machine (connections, queues) are requested first, so the response to get_info is
 * sent when EVENT_COUNTERS_READ arrives. Nothing is collected without a request. This module also responds to the ping
 * of `kith host probe`.
 */
#include "core/control/control.h"
#include "core/gossip/gossip.h"

#define INFO_WAITERS_MAX 16 /* requests waiting for EVENT_COUNTERS_READ; more fail as busy */

struct info_waiter {
    uint64_t route, correlation;
};

struct info_state {
    struct bytes name, version;
    kith_time started_us;
    uint64_t steps;
    uint64_t store_failures;
    uint64_t outbox_count, outbox_dropped;
    /* Indexed by the envelope's lane. Unknown lanes are not counted. */
    struct post_count received[POST_LANES];
    struct info_waiter waiters[INFO_WAITERS_MAX];
    size_t waiters_n;
};

/* Counts a received frame. */
void info_count_frame(struct info_state *stats, enum wire_lane lane, size_t bytes);

/* Handles get_info and ping. Returns false for other message kinds. */
bool info_receive(struct info_state *stats, struct turn *t, const struct incoming *in);

/* Handles EVENT_COUNTERS_READ: responds to all waiting requests. */
void info_reply_all(struct info_state *stats, const struct gossip *gossip,
                    const struct control *control, const struct members *members, struct turn *t,
                    const struct event_counters_read *counted);

#endif
