#ifndef KITH_BUS_GATEWAY_JOBS_H
#define KITH_BUS_GATEWAY_JOBS_H
/*
 * The gateway's durable work: jobs, asynchronous calls and their results. This part takes them from the bus.
 *
 *     job_routes -> job_submit ==JetStream==> gateway_jobs -> job_run, call_run -> result_store <- result_route
 *
 * It pulls from a queue only as many jobs as this host's ready instances can start at once, so no job waits here while
 * an instance elsewhere is idle.
 */
#include "addons/bus/gateway/daemon/gateway.h"
#include "addons/bus/jobs/queue_report.h"

/* `keeper_fd` is from queue_keeper_start(). If the keeper ends, the gateway shuts down. */
void gateway_jobs_start(struct gateway *g, int keeper_fd);
/* Returns false if the message is not from a queue. */
bool gateway_jobs_on_message(struct gateway *g, const struct nats_frame *f);

json_t *gateway_jobs_report(const struct gateway *g); /* the keeper's latest; borrowed */

struct consumer {     /* this gateway's share of one queue */
    char *name;       /* of its stream */
    unsigned held_n;  /* the jobs that it has taken */
    unsigned early_n; /* those that have not been offered to an instance yet */
};
/* Call when one of its counts has fallen, or a request to a handler has ended. */
void gateway_jobs_on_room(struct gateway *g, struct consumer *c);

#endif
