#include "addons/bus/jobs/job_policy.h"

#include "core/wire/handlers.h"

#define RETURN_DELAY_MS   1000 /* keeps a job that no instance takes from circling */
#define FIRST_BACKOFF_MS  1000u
#define BACKOFF_DOUBLINGS 6
#define FREE_DELIVERIES   10

/* The last declared delay repeats. Without any, the delay doubles up to about a minute. */
static uint32_t pick_backoff_ms(const struct handler_spec *queue, uint32_t failures)
{
    if (!queue->backoff_ms_n)
        return FIRST_BACKOFF_MS << (failures < BACKOFF_DOUBLINGS ? failures : BACKOFF_DOUBLINGS);
    return queue->backoff_ms[failures < queue->backoff_ms_n ? failures : queue->backoff_ms_n - 1];
}

/* Whether the same request would fail again. */
static bool is_permanent(const struct job_attempt *a)
{
    if (a->outcome == JOB_RESPONDED)
        return a->status / 100 == 4 && a->status != 408 && a->status != 429;
    return a->outcome == JOB_INVALID_INPUT || a->outcome == JOB_INVALID_OUTPUT;
}

struct job_verdict job_policy_decide(const struct handler_spec *queue, const struct job_attempt *a)
{
    uint32_t tries = queue->tries ? queue->tries : HANDLER_DEFAULT_TRIES;

    if (a->outcome == JOB_RESPONDED && a->status / 100 == 2)
        return (struct job_verdict){.action = JOB_FINISH};
    if (a->outcome == JOB_NOT_SENT || (a->outcome == JOB_INVALID_INPUT && a->may_suit_another))
        return (struct job_verdict){JOB_RETURN, RETURN_DELAY_MS};
    if (is_permanent(a))
        return (struct job_verdict){.action = JOB_DEAD_LETTER};
    if (a->interrupted && a->deliveries <= (uint64_t)a->failures + FREE_DELIVERIES)
        return (struct job_verdict){.action = JOB_RETURN};
    if (a->failures >= tries - 1)
        return (struct job_verdict){.action = JOB_DEAD_LETTER};
    return (struct job_verdict){JOB_RETRY, pick_backoff_ms(queue, a->failures)};
}
