#ifndef KITH_CONTROL_SILENCE_H
#define KITH_CONTROL_SILENCE_H
/*
 * What happens to another cluster's services while no gateway receives anything from it. A broken bridge says nothing
 * about those services, so nothing changes for SILENCE_TIMEOUT. Then the first carrier connects to the port of each
 * endpoint, and again every SILENCE_AGAIN. An endpoint is critical while it does not accept connections. After
 * SILENCE_GONE all of them are dropped. When the other side returns, its exports differ from this state, and so replace
 * it.
 */
#include "core/state/turn.h"

#define SILENCE_TIMEOUT (30 * KITH_SEC)
#define SILENCE_AGAIN   (10 * KITH_SEC)
#define SILENCE_GONE    (24 * KITH_HOUR)
#define SILENCE_WAIT    (1500 * KITH_MS) /* for a connection */
#define SILENCE_KNOCKS  1024u            /* in one round; beyond that endpoints stay as they are */

struct context;

struct silence { /* a zeroed one is valid and empty */
    struct silence_knock *knocks;
    uint32_t count, answered;
    uint64_t first;     /* number of the first */
    kith_time asked_us; /* 0: no round is under way */
    kith_time next_us;
};

void silence_deinit(struct silence *s);
/* Nobody has heard the other side since then. Returns when to come again. */
kith_time silence_settle(struct silence *s, struct context *c, struct turn *t, struct bytes bridge,
                         kith_time since_us);
/* False: not one of these. */
bool silence_checked(struct silence *s, const struct event_checked *e);

#endif
