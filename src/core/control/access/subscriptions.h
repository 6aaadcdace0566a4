#ifndef KITH_CONTROL_SUBSCRIPTIONS_H
#define KITH_CONTROL_SUBSCRIPTIONS_H
/*
 * Tracks the pub/sub subscriptions that were made with a token or key, in order to end them when it loses its
 * permission. A subscriber keeps receiving messages until its lease expires, without sending a request that could be
 * refused. So these subscriptions are authorized again whenever a role or token changes, and once a second for tokens
 * that expire.
 */
#include "core/auth/rolebook.h"
#include "core/state/turn.h"

/* Above the peer's own limit, because closed subscriptions linger here. */
#define SUBSCRIPTIONS_MAX 4096u
#define SUBSCRIPTIONS_TTL KITH_MIN /* the longest lease */

struct subscription;

struct subscriptions { /* zero-initialize before use */
    struct subscription *items;
    uint32_t count, capacity;
    uint32_t unchecked_n;     /* this many leading items must be authorized again */
    struct envelope envelope; /* of the last generated `unsubscribe` */
    struct buf payload;
};

void subscriptions_deinit(struct subscriptions *s);
/* Tracks a permitted `subscribe` request. `hash` is its token's, or zero. Returns false if the table is full. */
bool subscriptions_track(struct subscriptions *s, const struct incoming *in,
                         const struct key32 *hash, kith_time now_us);
/* Ends the subscriptions of a revoked key. */
void subscriptions_expire(struct subscriptions *s, const struct ulid *client);
/* Marks all subscriptions to be authorized again. */
void subscriptions_recheck(struct subscriptions *s);
/* Produces an `unsubscribe` request for a subscription that has expired or is no longer permitted. *ret is valid
 * until the next call. Returns false if there is none. */
bool subscriptions_pop_revoked(struct subscriptions *s, struct rolebook *rolebook,
                               const struct turn *t, struct incoming *ret);

#endif
