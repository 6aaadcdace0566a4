#ifndef KITH_BUS_JOB_POLICY_H
#define KITH_BUS_JOB_POLICY_H
/*
 * Decides what becomes of a job after an attempt. Pure.
 *
 * Only the handler's own failures use up tries. JetStream's count of deliveries cannot tell them from attempts that a
 * deploy or a host's death interrupted, so the consumer has no limit, and the failures are counted in the job's result
 * (result_record.h).
 *
 * An instance that has crashed looks like one that was stopped. So that a job which crashes its instances does not do
 * so forever, interruptions use up tries too once it has been delivered many times.
 */
#include "core/wire/gen/service.h"

enum job_outcome {
    JOB_RESPONDED,      /* with `status` */
    JOB_NO_RESPONSE,    /* the deadline passed, or the connection broke */
    JOB_INVALID_OUTPUT, /* The handler reported success, so it may have done its work. */
    JOB_INVALID_INPUT,  /* for the version of the instance; the handler was not called */
    JOB_NOT_SENT,       /* the handler cannot have seen it */
};

struct job_attempt {
    enum job_outcome outcome;
    unsigned status;
    uint32_t failures;   /* before this attempt */
    uint64_t deliveries; /* by JetStream, including this one */
    bool interrupted;    /* the instance no longer serves */
    bool
        may_suit_another; /* With JOB_INVALID_INPUT: another version of the service may accept it. */
};

enum job_action {
    JOB_FINISH,
    JOB_RETRY,  /* it has used up a try */
    JOB_RETURN, /* to the queue, as if it had not been taken */
    JOB_DEAD_LETTER,
};

struct job_verdict {
    enum job_action action;
    uint32_t delay_ms; /* before the next attempt */
};

struct job_verdict job_policy_decide(const struct handler_spec *queue, const struct job_attempt *a);

#endif
