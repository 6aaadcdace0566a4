#ifndef KITH_BUS_QUEUE_METER_H
#define KITH_BUS_QUEUE_METER_H
/* Reports the depth of the queues that this host's daemon asks for (proto/queue_depth.toml). */
#include "addons/bus/nats/bus_link.h"

struct queue_meter {   /* valid when zeroed */
    json_t *last_seqs; /* by the name of each queue to measure; null before its first measurement */
};

/* Call it every second. A queue that does not respond in time is omitted, so its load is unknown. */
void queue_meter_report(struct queue_meter *m, struct bus_link *b);

#endif
