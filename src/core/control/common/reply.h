#ifndef KITH_CONTROL_REPLY_H
#define KITH_CONTROL_REPLY_H
/* Helpers for responding to a request, immediately or while handling a later event. */
#include "core/state/turn.h"

/* Sends a response. If it does not fit into a frame, sends an error that suggests a narrower request. */
void reply_send(struct turn *t, const struct incoming *in, enum wire_kind kind,
                const struct buf *payload);
/* Responds to a client or, if `forwarded`, to the peer that forwarded the client's request. */
void reply_to_origin(struct turn *t, uint64_t route, uint64_t correlation, bool forwarded,
                     enum wire_kind kind, const struct buf *payload);
/* Fails a request that cannot be decoded. */
void reply_malformed(struct turn *t, const struct incoming *in, const struct wire_error *err);

/* ---- deferred responses ---- */

/* A client that waits for a deferred response. `route` identifies its connection, and `correlation` its request. */

struct waiter {
    uint64_t route, correlation;
};

static inline struct waiter waiter_of(const struct incoming *in)
{
    return (struct waiter){in->route, in->envelope->correlation};
}

void waiter_fail(const struct waiter *w, struct turn *t, enum fail_code code, struct bytes why);
void waiter_respond(const struct waiter *w, struct turn *t, enum wire_kind kind,
                    struct bytes payload);
/* These two respond only after all writes so far are on disk. */
void waiter_respond_stored(const struct waiter *w, struct turn *t, enum wire_kind kind,
                           struct bytes payload);
void waiter_respond_done(const struct waiter *w, struct turn *t, struct bytes text);

#endif
