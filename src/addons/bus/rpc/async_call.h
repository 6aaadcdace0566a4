#ifndef KITH_CALLS_CALL_ERRAND_H
#define KITH_CALLS_CALL_ERRAND_H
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

#include <stdbool.h>

/*
 * Decides when a call in flight is lost. Kith's own workers send a heartbeat for each call as soon as they receive it,
 * and then every second. Other clients of the bus send none. The caller decides how to handle a loss.
 */
struct call_watch { /* zeroed before the call is sent for the first time */
    kith_time lost_us;
    kith_time patience_us; /* for the first sign */
};

/* Nobody may take it up, since servers also hand requests to a host that has fallen silent; or who does gives no signs,
 * and is slow. So one that may be repeated is lost after 3 s, then after 6 s, and so on; another one never. */
void call_watch_sent(struct call_watch *w, bool may_repeat, kith_time now_us);
void call_watch_heard(struct call_watch *w, kith_time now_us); /* lost after 3 s without a sign */
void call_watch_early(struct call_watch *w, kith_time now_us); /* it is due again in a moment */

struct call_traits {
    bool may_repeat;  /* pure or idempotent */
    bool gives_signs; /* Kith's own worker answers it */
};

struct call_errand { /* zeroed: it is to be sent */
    struct call_watch watch;
    kith_time sent_us;   /* when its time began */
    kith_time sign_us;   /* the last sign of life, or when it was sent */
    kith_time nobody_us; /* since when nobody is there to answer; 0: somebody is */
    unsigned losses;
    bool out, heard;
};

void call_errand_sent(struct call_errand *e, kith_time now_us);
void call_errand_heard(struct call_errand *e, bool waits, kith_time now_us);
/* It was not run, and comes again in a moment: nobody is there, or a worker has handed it back. */
void call_errand_unheard(struct call_errand *e, kith_time now_us);
void call_errand_returned(struct call_errand *e, kith_time now_us);

struct call_plan {
    kith_time at_us;     /* unless something is heard until then */
    const char *failure; /* why it is given up then; NULL: it is sent */
};
/* `answered_us`: when the caller last got an answer to any call. */
struct call_plan call_errand_plan(const struct call_errand *e, struct call_traits traits,
                                  kith_time answered_us);

#endif
