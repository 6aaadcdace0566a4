#ifndef KITH_BUS_HELD_JOB_H
#define KITH_BUS_HELD_JOB_H
/*
 * A job or an asynchronous call that this gateway has taken from its queue. The hold is renewed until it is ended, and
 * a shutdown awaits it. If the renewals stop or the end is lost, the job is delivered again after JOB_LEASE.
 */
#include "addons/bus/gateway/gateway_error.h"
#include "addons/bus/jobs/daemon/result_store.h"
#include "addons/bus/jobs/job_label.h"

struct held_job { /* The owner embeds it. */
    struct arena mem;
    struct nats_message message; /* in `mem` */
    struct nats_delivery delivery;
    struct job_label label;
    struct result_slot result;
    struct gateway_timer renewal;
};

/* `user` is for the callbacks of `result`. */
void held_job_init(struct gateway *g, struct held_job *j, const struct nats_frame *f,
                   const struct nats_delivery *d, void *user);

#define HELD_JOB_DONE     (-1) /* for `delay_ms`: removes the job from its queue */
#define HELD_JOB_PAUSE_MS 1000 /* after the bus has failed */
/* Returns the job to its queue, which delivers it again after `delay_ms`. Frees the members of *j. */
void held_job_end(struct gateway *g, struct held_job *j, int64_t delay_ms);
/* Returns a delivery that was never held. */
void held_job_refuse(struct gateway *g, const struct nats_frame *f, int64_t delay_ms);

/* The result of a job that has failed permanently, in j->mem. */
struct result_record held_job_failure(struct held_job *j, enum gateway_error error,
                                      const char *why);

#endif
