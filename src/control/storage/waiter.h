#ifndef KITH_CONTROL_STORAGE_WAITER_H
#define KITH_CONTROL_STORAGE_WAITER_H
/* A client that is answered in a later step. */
#include "state/turn.h"

struct waiter {
    uint64_t route, correlation;
};

static inline struct waiter waiter_of(const struct incoming *in)
{
    return (struct waiter){in->route, in->envelope->correlation};
}

void waiter_fail(const struct waiter *w, struct turn *t, enum fail_code code, struct bytes why);
/* The answer waits until what was written so far is on disk. */
void waiter_done(const struct waiter *w, struct turn *t, struct bytes text);

#endif
