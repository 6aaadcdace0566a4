#ifndef KITH_BUS_QUEUE_AUDIT_H
#define KITH_BUS_QUEUE_AUDIT_H
/* One pass of the queue keeper: compares the streams of the bus with the declarations, and creates or deletes some. */
#include "addons/bus/jobs/queue_report.h"
#include "addons/bus/nats/bus_link.h"
#include "core/wire/gen/gateway.h"

/* Declarations are a JSON object, by the queue's name. At first it has only BUS_CALLS. */
json_t *queue_audit_new_declarations(void);
/* Adds the queues of a version, unless an earlier call has declared them. */
void queue_audit_declare(json_t *declared, const struct gateway_version *v);

struct audited_queue {
    struct reported_queue found;
    uint64_t last_seq;
    uint64_t held;           /* of an undeclared queue: its jobs, including delayed and dead ones */
    kith_time undeclared_us; /* since when it is neither declared nor used; 0 if it is declared */
};

struct queue_audit { /* valid when zeroed */
    struct arena mem;
    json_t *declared;
    struct audited_queue *queues; /* by name, with BUS_CALLS and the streams of results */
    size_t queues_n;
    bool is_exhaustive; /* No queue of the bus is missing from `queues`. */
    bool complete;      /* Every declared queue is ready, or cannot become so. */
};

/* Returns false and leaves *ret zeroed if the streams cannot be listed. Logs what it changes or cannot change. */
bool queue_audit_run(struct queue_audit *ret, struct bus_link *b, json_t *declared,
                     const struct queue_audit *last);
void queue_audit_deinit(struct queue_audit *a);

#endif
