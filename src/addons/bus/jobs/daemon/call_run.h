#ifndef KITH_BUS_CALL_RUN_H
#define KITH_BUS_CALL_RUN_H
/*
 * One delivery of an asynchronous call or workflow: makes it as its caller, and stores the outcome as its result.
 *
 * Before a call that must not be repeated, an unfinished result records that it has begun. If that gateway is lost, the
 * next delivery finds the record, and fails the call as "may have run". So no call stays pending.
 */
#include "addons/bus/jobs/daemon/gateway_jobs.h"
#include "addons/bus/jobs/daemon/held_job.h"

#define CALL_RUN_MAX 512u /* at a time in one gateway, and a quarter of that for one stack */

void call_run_start(struct gateway *g, struct consumer *c, const struct nats_frame *f,
                    const struct nats_delivery *d);

struct call_request;
/* As gateway_call_check() or gateway_workflow_check(). */
enum gateway_error call_run_check(struct gateway *g, const struct call_request *request,
                                  bool is_workflow, bool *ret_may_repeat, struct buf *why);

#endif
