#ifndef KITH_BUS_ASYNC_CALL_H
#define KITH_BUS_ASYNC_CALL_H
/*
 * An asynchronous call, as rules make them: decides when it is sent, retried and abandoned. It reads no clock.
 *
 * The timeout is 30 s, excluding the time that the call is queued. Kith's own workers report that it is queued. For
 * other workers that is assumed as long as they respond to the caller's other calls.
 *
 * A call that may have run is retried only if its function may be repeated, with at most five attempts in total. If its
 * workers send heartbeats, it is retried when its call_watch considers it lost. Otherwise it is retried once, after its
 * timeout, since duplicates of queued calls would add load to a service that is already behind.
 */
#include "lib/base/time.h"

/*
 * Decides when a call in flight is lost. Kith's own workers send a heartbeat for each call as soon as they receive it,
 * and then every second. Other clients of the bus send none. The caller decides how to handle a loss.
 */
struct call_watch { /* zeroed before the call is sent for the first time */
    /* When the call counts as lost, or its retry is due. */
    kith_time lost_us;
    kith_time timeout_us; /* Time allowed for the first heartbeat. */
};

/* A first heartbeat may be missing because the request went to a dead host, or because a slow worker sends none. So
 * a repeatable call counts as lost after 3 s, then after 6 s, and so on. Any other call never does. */
void call_watch_on_sent(struct call_watch *w, bool may_repeat, kith_time now_us);
/* The call is lost after 3 s without another heartbeat. */
void call_watch_on_heartbeat(struct call_watch *w, kith_time now_us);
void call_watch_retry_soon(struct call_watch *w, kith_time now_us); /* Schedules a retry shortly. */

struct call_traits {
    bool may_repeat;     /* pure or idempotent */
    bool has_heartbeats; /* Kith's own worker serves the function. */
};

struct async_call { /* A zeroed struct is due to be sent. */
    struct call_watch watch;
    kith_time sent_us;      /* Start of the timeout. */
    kith_time heartbeat_us; /* The last heartbeat, or the time of sending. */
    kith_time unserved_us;  /* Since when there are no responders; otherwise 0. */
    kith_time timeout_us;   /* Optional, in place of the 30 s. */
    unsigned losses;
    bool in_flight, has_heartbeat;
};

void async_call_on_sent(struct async_call *call, kith_time now_us);
void async_call_on_heartbeat(struct async_call *call, bool queued, kith_time now_us);
/* The call was not run, because there are no responders or a worker returned it. It is retried shortly. */
void async_call_on_no_responders(struct async_call *call, kith_time now_us);
void async_call_on_returned(struct async_call *call, kith_time now_us);
/* The attempt has ended without a result, and may have run. Returns whether it is retried shortly. */
bool async_call_on_lost(struct async_call *call, bool may_repeat, kith_time now_us);

struct call_plan {
    kith_time at_us;     /* When to act, unless a heartbeat or response arrives first. */
    const char *failure; /* Why the call then fails; NULL to send it. */
};
/* `response_us` is when the caller last got a response to any call. */
struct call_plan async_call_plan(const struct async_call *call, struct call_traits traits,
                                 kith_time response_us);

#endif
