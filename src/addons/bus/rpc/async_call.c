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

void async_call_on_sent(struct async_call *call, kith_time now_us)
{
    call->losses += call->in_flight;
    call->in_flight = true;
    call->has_heartbeat = false;
    call->sent_us = call->heartbeat_us = now_us;
    call_watch_on_sent(&call->watch, /* may_repeat= */ true, now_us);
}

void async_call_on_heartbeat(struct async_call *call, bool queued, kith_time now_us)
{
    if (!call->in_flight)
        return; /* A late heartbeat of an earlier attempt. */
    call->has_heartbeat = true;
    call->unserved_us = 0;
    call->heartbeat_us = now_us;
    if (queued)
        call->sent_us = now_us + SLACK_US;
    call_watch_on_heartbeat(&call->watch, now_us);
}

void async_call_on_no_responders(struct async_call *call, kith_time now_us)
{
    call->in_flight = false;
    call->unserved_us = call->unserved_us ? call->unserved_us : now_us;
    call_watch_retry_soon(&call->watch, now_us);
}

void async_call_on_returned(struct async_call *call, kith_time now_us)
{
    async_call_on_no_responders(call, now_us);
    call->unserved_us = 0;
}

bool async_call_on_lost(struct async_call *call, bool may_repeat, kith_time now_us)
{
    async_call_on_returned(call, now_us);
    return ++call->losses < SENDS_MAX && may_repeat;
}

static kith_time timeout_of(const struct async_call *call)
{
    return call->timeout_us ? call->timeout_us : TIMEOUT_US;
}

static struct call_plan plan_by_heartbeats(const struct async_call *call, bool may_repeat)
{
    bool may_retry = may_repeat && call->losses + 1 < SENDS_MAX;
    struct call_plan timed_out = {call->sent_us + timeout_of(call), WHY_TIMEOUT},
                     lost = {call->heartbeat_us + UNSERVED_US,
                             call->has_heartbeat ? WHY_WORKER_LOST : WHY_NOT_ACCEPTED};

    if (may_retry)
        lost = (struct call_plan){kith_time_min(call->watch.lost_us, lost.at_us), NULL};
    return lost.at_us <= timed_out.at_us ? lost : timed_out;
}

struct call_plan async_call_plan(const struct async_call *call, struct call_traits traits,
                                 kith_time response_us)
{
    if (!call->in_flight) {
        bool too_long = call->unserved_us && call->watch.lost_us - call->unserved_us > UNSERVED_US;

        return (struct call_plan){call->watch.lost_us, !too_long      ? NULL
                                                       : call->losses ? WHY_WORKER_LOST
                                                                      : WHY_NO_WORKER};
    }
    if (traits.has_heartbeats || call->has_heartbeat)
        return plan_by_heartbeats(call, traits.may_repeat);
    return (struct call_plan){(response_us > call->sent_us ? response_us : call->sent_us) +
                                  timeout_of(call),
                              traits.may_repeat && !call->losses ? NULL : WHY_TIMEOUT};
}

#define HEARTBEAT_TIMEOUT_US (3 * KITH_SEC)
#define RETRY_SOON_US        (200 * KITH_MS)

void call_watch_on_sent(struct call_watch *w, bool may_repeat, kith_time now_us)
{
    w->timeout_us = w->timeout_us ? 2 * w->timeout_us : HEARTBEAT_TIMEOUT_US;
    w->lost_us = may_repeat ? now_us + w->timeout_us : KITH_NEVER;
}

void call_watch_on_heartbeat(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + HEARTBEAT_TIMEOUT_US};
}

void call_watch_retry_soon(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + RETRY_SOON_US};
}
