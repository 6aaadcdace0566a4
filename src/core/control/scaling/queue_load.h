#ifndef KITH_CONTROL_QUEUE_LOAD_H
#define KITH_CONTROL_QUEUE_LOAD_H
/*
 * The load of services with `scale: {by: queue}`, in thousandths of a fully busy instance: the jobs that wait or are in
 * flight in each of their queues, divided by that queue's `concurrency`.
 *
 * The gateway of the message bus measures the queues. A queue is the same from every host, so only a service's
 * coordinator and its successor have theirs do that. Unless all of a service's queues were measured, its load is
 * unknown, and never zero.
 */
#include "core/control/common/context.h"

#define QUEUE_LOAD_TTL (5 * KITH_SEC) /* the gateway reports every second */

struct queue_load {
    struct ulid service;
    uint64_t load;
};

struct queue_loads { /* valid when zeroed */
    struct queue_load *items;
    uint32_t count, capacity;
    kith_time reported_us;
};

void queue_load_deinit(struct queue_loads *q);

/* Handles the message report_queue_depths, which replaces the last one. */
void queue_load_receive(struct queue_loads *q, const struct context *c, struct turn *t,
                        const struct incoming *in);

/* Returns false if this host does not know the service's load. */
bool queue_load_find(const struct queue_loads *q, const struct ulid *service, kith_time now_us,
                     uint64_t *ret);

#endif
