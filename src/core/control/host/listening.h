#ifndef KITH_CONTROL_LISTENING_H
#define KITH_CONTROL_LISTENING_H
/*
 * Many applications take longer than min_up to open their port. So an instance without any check does not take over
 * from its predecessor on this host while that one listens on a TCP port and the new one does not. A version that never
 * listens is rolled back like one that never becomes healthy.
 */
#include "core/wire/event.h"
#include "lib/base/time.h"

struct context;
struct local;
struct locals;
struct turn;

#define LISTENING_POLL (100 * KITH_MS)

struct listening {     /* zeroed: it is not waited for */
    kith_time next_us; /* of the next look at the sockets */
    bool reported;     /* its row says that it does not listen */
};

static inline bool listening_is_awaited(const struct listening *l)
{
    return l->next_us != 0;
}

/* Its process has started, and i->lasts_us is set. */
void listening_begin(const struct locals *locals, struct local *i);

/* PHASE_UP: looks at its sockets when that is due. */
void listening_time(const struct context *c, struct turn *t, struct local *i);

/* Ignores the results of other checks. */
void listening_result(const struct locals *locals, struct context *c, struct turn *t,
                      struct local *i, const struct event_checked *e);

#endif
