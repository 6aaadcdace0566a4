#ifndef KITH_CONTROL_LISTENING_H
#define KITH_CONTROL_LISTENING_H
/*
 * An implicit readiness check for rolling updates of services that define no checks. Many applications take longer than
 * min_up (the minimum uptime of a successful start) to open their port. So if the old instance on this host listens on
 * a TCP port, the new instance takes over only when it listens too. A version that never listens is rolled back like a
 * version that never becomes healthy.
 */
#include "core/wire/event.h"
#include "lib/base/time.h"

struct context;
struct local;
struct locals;
struct turn;

#define LISTENING_POLL (100 * KITH_MS)

struct listening {     /* zeroed: not waiting */
    kith_time next_us; /* the next poll of the sockets */
    bool reported;     /* the instance's row shows that it does not listen yet */
};

static inline bool listening_is_awaited(const struct listening *l)
{
    return l->next_us != 0;
}

/* Call after the process has started and i->min_up_at_us is set. */
void listening_begin(const struct locals *locals, struct local *i);

/* For PHASE_UP. Polls the instance's sockets when due. */
void listening_tick(const struct context *c, struct turn *t, struct local *i);

/* Ignores the results of other checks. */
void listening_on_check_result(const struct locals *locals, struct context *c, struct turn *t,
                               struct local *i, const struct event_checked *e);

#endif
