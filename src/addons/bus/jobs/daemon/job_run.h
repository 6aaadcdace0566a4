#ifndef KITH_BUS_JOB_RUN_H
#define KITH_BUS_JOB_RUN_H
/*
 * One delivery of a job: calls a handler of this host, and carries out the verdict of job_policy.h.
 *
 * The job leaves its queue only after its result is stored, and before that its dead letter. So a delivery that ends at
 * any point loses nothing, and the next one finds out from the result whether work is left. Two gateways can hold a job
 * if one was cut off. Therefore a failure never overwrites a result that it has not read.
 */
#include "addons/bus/gateway/daemon/gateway_handler.h"
#include "addons/bus/jobs/daemon/gateway_jobs.h"
#include "addons/bus/jobs/daemon/held_job.h"

void job_run_start(struct gateway *g, struct consumer *c, const struct nats_frame *f,
                   const struct nats_delivery *d);

bool job_run_serves(const struct endpoint *e, const char *queue);
/* How many more jobs of the queue the endpoint can start now. */
unsigned job_run_room(const struct endpoint *e, const char *queue);

#endif
