#ifndef KITH_CONTROL_JOB_QUEUE_H
#define KITH_CONTROL_JOB_QUEUE_H
/*
 * The queue of jobs that are due but for which no host has capacity. The order is by `priority`, then by the earliest
 * next scheduled time, then by the longest wait. The row of the empty slot records that a job waits, so every
 * coordinator uses the same order: a run does not take capacity that the runs ahead of it would take now.
 */
#include "core/control/placement/host_select.h"

struct queued_run { /* a run's sort key in the queue */
    struct ulid service;
    uint32_t priority;
    int64_t next_ms; /* next scheduled time; 0 if none */
    int64_t since_ms;
};

/* Reserves in `ranking` the capacity that the runs ahead of `own` would get. */
void job_queue_reserve_ahead(struct scheduler *scheduler, const struct context *c,
                             const struct turn *t, const struct queued_run *own,
                             struct ranking *ranking);

#endif
