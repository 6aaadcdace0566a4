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
void waiter_answer(const struct waiter *w, struct turn *t, enum wire_kind kind,
                   struct bytes payload);
/* These answers wait until what was written so far is on disk. */
void waiter_answer_stored(const struct waiter *w, struct turn *t, enum wire_kind kind,
                          struct bytes payload);
void waiter_done(const struct waiter *w, struct turn *t, struct bytes text);

#endif
