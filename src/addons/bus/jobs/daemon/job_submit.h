#ifndef KITH_BUS_JOB_SUBMIT_H
#define KITH_BUS_JOB_SUBMIT_H
/*
 * Stores a job or an asynchronous call in its queue, or among the delayed messages (queues/bus_later.h).
 *
 * A queue forgets a message's id after two minutes, and cannot tell which id it had. So an idempotency key has a record
 * among the results. That is written first, with the id, and marked as done once the job is stored. A repeated request
 * that finds it unfinished stores the job again under the same id.
 */
#include "addons/bus/gateway/gateway_error.h"
#include "addons/bus/jobs/daemon/gateway_jobs.h"
#include "addons/bus/jobs/job_label.h"

struct submitted { /* borrowed during the callback */
    enum gateway_error error;
    const char *why;
    struct ulid id;
    const char *queue;
};

struct submission { /* All must stay valid until the callback. */
    const char
        *queue; /* its stream; NULL: the subject is cluster-wide, and no result will be stored */
    struct bytes subject;
    struct job_label label; /* without an id */
    struct bytes headers;   /* further lines */
    struct bytes payload;
    struct bytes key;       /* for idempotency; may be empty */
    struct bytes key_scope; /* The same key means another job in another scope. */
    int64_t delay_ms;
    void (*on_done)(struct gateway *g, void *user, const struct submitted *outcome);
    void *user;
};

void job_submit(struct gateway *g, const struct submission *s);

#endif
