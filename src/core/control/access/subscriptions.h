#ifndef KITH_CONTROL_SUBSCRIPTIONS_H
#define KITH_CONTROL_SUBSCRIPTIONS_H
/*
 * Subscriptions that were made with a token. Messages keep arriving for as long as a lease lasts, without a request
 * that could be refused. So these subscriptions are authorized again whenever the rolebook changes, and once a second
 * for tokens that expire.
 */
#include "core/auth/rolebook.h"
#include "core/state/turn.h"

#define SUBSCRIPTIONS_MAX  4096u    /* more than a peer takes: those that have ended stay a while */
#define SUBSCRIPTIONS_LAST KITH_MIN /* the longest lease */

struct subscription;

struct subscriptions { /* a zeroed one is valid and empty */
    struct subscription *items;
    uint32_t count, room;
    uint32_t doubted;         /* the first so many are to be asked about */
    struct envelope envelope; /* of the last end */
    struct buf payload;
};

void subscriptions_deinit(struct subscriptions *s);
/* A `subscribe` that was allowed to the token of this hash. False: there is no room. */
bool subscriptions_note(struct subscriptions *s, const struct incoming *in,
                        const struct key32 *hash, kith_time now_us);
void subscriptions_doubt(struct subscriptions *s);
/* The `unsubscribe` of one that is allowed no more, borrowed until the next call. False: there is none. */
bool subscriptions_take_end(struct subscriptions *s, struct rolebook *rolebook,
                            const struct turn *t, struct incoming *ret);

#endif
