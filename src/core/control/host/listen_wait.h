#ifndef KITH_CONTROL_LISTEN_WAIT_H
#define KITH_CONTROL_LISTEN_WAIT_H
/*
 * An implicit readiness check for rolling updates of services that define no checks. Many applications take longer than
 * min_up (the minimum uptime of a successful start) to open their port. So if the old instance on this host listens on
 * a TCP port, the new instance takes over only when it listens too. A version that never listens is rolled back like a
 * version that never becomes healthy. If the old instance has to stop first, the wait has a time limit, and delays only
 * the success of the update.
 *
 * The same wait precedes an early first check (first_check.h), and the readiness of an instance for which clients of a
 * published port may be waiting.
 */
#include "core/wire/event.h"
#include "lib/base/time.h"

struct context;
struct local_instance;
struct local_instances;
struct turn;

#define LISTEN_WAIT_POLL (100 * KITH_MS)

struct listen_wait {   /* zeroed: not waiting */
    kith_time next_us; /* the next poll of the sockets */
    bool reported;     /* the instance's row shows that it does not listen yet */
    bool gates;        /* the instance is not ready before it listens */
    bool in_place;     /* its predecessor has listened, and has stopped already */
};

static inline bool listen_wait_is_active(const struct listen_wait *l)
{
    return l->next_us != 0;
}

/* Finds out whether a process listens that is about to stop for an update. */
void listen_wait_prepare_update(const struct context *c, struct turn *t, struct local_instance *i);
/* Call after the process has started and i->min_up_at_us is set. */
void listen_wait_begin(const struct local_instances *locals, struct local_instance *i);
/* The same for an adopted process, whose predecessor may not have been adopted yet. */
void listen_wait_resume(struct local_instance *i);

/* Brings the first readiness check forward to when the process listens. It does not wait if the old instance on this
 * host does not listen or, without such an instance, if the service declares no port. */
void listen_wait_expedite_check(struct local_instance *i, kith_time now_us);

/* For PHASE_UP. Polls the instance's sockets when due. */
void listen_wait_tick(const struct context *c, struct turn *t, struct local_instance *i);

/* Ignores the results of other checks. */
void listen_wait_on_check_result(const struct local_instances *locals, struct context *c,
                                 struct turn *t, struct local_instance *i,
                                 const struct event_checked *e);

#endif
