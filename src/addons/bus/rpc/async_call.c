#include "addons/bus/rpc/async_call.h"

#include <stddef.h>

#define TIMEOUT_US (30 * KITH_SEC)
/* The last "queued" heartbeat may precede the start of the run by a second. */
#define SLACK_US    (2 * KITH_SEC)
#define UNSERVED_US (10 * KITH_SEC) /* Longer than servers need to drop an unresponsive host. */
#define SENDS_MAX   5               /* The call itself may be crashing its workers. */

#define WHY_TIMEOUT      "no response before the timeout"
#define WHY_NO_WORKER    "no instance serves it: it was not run"
#define WHY_NOT_ACCEPTED "no instance has accepted it"
#define WHY_WORKER_LOST  "the instance that handled it is gone; the call may have completed"

void async_call_sent(struct async_call *e, kith_time now_us)
{
    e->losses += e->in_flight;
    e->in_flight = true;
    e->has_heartbeat = false;
    e->sent_us = e->heartbeat_us = now_us;
    call_watch_sent(&e->watch, /* may_repeat= */ true, now_us);
}

void async_call_heartbeat(struct async_call *e, bool queued, kith_time now_us)
{
    if (!e->in_flight)
        return; /* A late heartbeat of an earlier attempt. */
    e->has_heartbeat = true;
    e->unserved_us = 0;
    e->heartbeat_us = now_us;
    if (queued)
        e->sent_us = now_us + SLACK_US;
    call_watch_heartbeat(&e->watch, now_us);
}

void async_call_no_responders(struct async_call *e, kith_time now_us)
{
    e->in_flight = false;
    e->unserved_us = e->unserved_us ? e->unserved_us : now_us;
    call_watch_retry_soon(&e->watch, now_us);
}

void async_call_returned(struct async_call *e, kith_time now_us)
{
    async_call_no_responders(e, now_us);
    e->unserved_us = 0;
}

static struct call_plan plan_by_heartbeats(const struct async_call *e, bool may_repeat)
{
    bool again = may_repeat && e->losses + 1 < SENDS_MAX;
    struct call_plan late = {e->sent_us + TIMEOUT_US, WHY_TIMEOUT},
                     lost = {e->heartbeat_us + UNSERVED_US,
                             e->has_heartbeat ? WHY_WORKER_LOST : WHY_NOT_ACCEPTED};

    if (again)
        lost = (struct call_plan){kith_time_min(e->watch.lost_us, lost.at_us), NULL};
    return lost.at_us <= late.at_us ? lost : late;
}

struct call_plan async_call_plan(const struct async_call *e, struct call_traits traits,
                                 kith_time response_us)
{
    if (!e->in_flight) {
        bool too_long = e->unserved_us && e->watch.lost_us - e->unserved_us > UNSERVED_US;

        return (struct call_plan){e->watch.lost_us, !too_long   ? NULL
                                                    : e->losses ? WHY_WORKER_LOST
                                                                : WHY_NO_WORKER};
    }
    if (traits.has_heartbeats || e->has_heartbeat)
        return plan_by_heartbeats(e, traits.may_repeat);
    return (struct call_plan){(response_us > e->sent_us ? response_us : e->sent_us) + TIMEOUT_US,
                              traits.may_repeat && !e->losses ? NULL : WHY_TIMEOUT};
}

#define HEARTBEAT_TIMEOUT_US (3 * KITH_SEC)
#define RETRY_SOON_US        (200 * KITH_MS)

void call_watch_sent(struct call_watch *w, bool may_repeat, kith_time now_us)
{
    w->timeout_us = w->timeout_us ? 2 * w->timeout_us : HEARTBEAT_TIMEOUT_US;
    w->lost_us = may_repeat ? now_us + w->timeout_us : KITH_NEVER;
}

void call_watch_heartbeat(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + HEARTBEAT_TIMEOUT_US};
}

void call_watch_retry_soon(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + RETRY_SOON_US};
}
