#include "addons/bus/rpc/async_call.h"

#include <stddef.h>

#define ANSWER_US (30 * KITH_SEC)
/* The last "queued" heartbeat may precede the start of the run by a second. */
#define SLACK_US  (2 * KITH_SEC)
#define NOBODY_US (10 * KITH_SEC) /* Longer than servers need to drop an unresponsive host. */
#define SENDS_MAX 5               /* The call itself may be crashing its workers. */

#define NO_ANSWER "no response before the timeout"
#define NOT_THERE "no instance serves it: it was not run"
#define NOT_TAKEN "no instance has accepted it"
#define GONE      "the instance that handled it is gone; the call may have completed"

void call_errand_sent(struct call_errand *e, kith_time now_us)
{
    e->losses += e->out;
    e->out = true;
    e->heard = false;
    e->sent_us = e->sign_us = now_us;
    call_watch_sent(&e->watch, /* may_repeat= */ true, now_us);
}

void call_errand_heard(struct call_errand *e, bool waits, kith_time now_us)
{
    if (!e->out)
        return; /* A late heartbeat of an earlier attempt. */
    e->heard = true;
    e->nobody_us = 0;
    e->sign_us = now_us;
    if (waits)
        e->sent_us = now_us + SLACK_US;
    call_watch_heard(&e->watch, now_us);
}

void call_errand_unheard(struct call_errand *e, kith_time now_us)
{
    e->out = false;
    e->nobody_us = e->nobody_us ? e->nobody_us : now_us;
    call_watch_early(&e->watch, now_us);
}

void call_errand_returned(struct call_errand *e, kith_time now_us)
{
    call_errand_unheard(e, now_us);
    e->nobody_us = 0;
}

static struct call_plan plan_by_signs(const struct call_errand *e, bool may_repeat)
{
    bool again = may_repeat && e->losses + 1 < SENDS_MAX;
    struct call_plan late = {e->sent_us + ANSWER_US, NO_ANSWER},
                     lost = {e->sign_us + NOBODY_US, e->heard ? GONE : NOT_TAKEN};

    if (again)
        lost = (struct call_plan){kith_time_min(e->watch.lost_us, lost.at_us), NULL};
    return lost.at_us <= late.at_us ? lost : late;
}

struct call_plan call_errand_plan(const struct call_errand *e, struct call_traits traits,
                                  kith_time answered_us)
{
    if (!e->out) {
        bool too_long = e->nobody_us && e->watch.lost_us - e->nobody_us > NOBODY_US;

        return (struct call_plan){e->watch.lost_us, !too_long   ? NULL
                                                    : e->losses ? GONE
                                                                : NOT_THERE};
    }
    if (traits.gives_signs || e->heard)
        return plan_by_signs(e, traits.may_repeat);
    return (struct call_plan){(answered_us > e->sent_us ? answered_us : e->sent_us) + ANSWER_US,
                              traits.may_repeat && !e->losses ? NULL : NO_ANSWER};
}

#define SILENT_US (3 * KITH_SEC)
#define EARLY_US  (200 * KITH_MS)

void call_watch_sent(struct call_watch *w, bool may_repeat, kith_time now_us)
{
    w->patience_us = w->patience_us ? 2 * w->patience_us : SILENT_US;
    w->lost_us = may_repeat ? now_us + w->patience_us : KITH_NEVER;
}

void call_watch_heard(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + SILENT_US};
}

void call_watch_early(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + EARLY_US};
}
