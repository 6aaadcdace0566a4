#ifndef KITH_BUS_LATER_H
#define KITH_BUS_LATER_H
/*
 * Delayed messages: a part of the service kith-bus, with its own connection. The caller sets `link`; all other fields
 * may be zero.
 */
#include "addons/bus/nats/bus_link.h"

#define LATER_PULL_BATCH   64
#define LATER_INFLIGHT_MAX 256

struct later {
    struct nats *link;
    struct later_inflight { /* A forwarded message that awaits its acknowledgement. */
        uint64_t token;
        char ack[300];
    } inflight[LATER_INFLIGHT_MAX];
    size_t inflight_n;
    uint64_t token_counter; /* Counter that makes tokens unique. */
    struct bus_pull pull;
};

void later_pull_more(struct later *l); /* Pulls more messages if there is capacity. */
void later_on_frame(struct later *l, const struct nats_frame *f);
void later_reset(struct later *l); /* Discards the work in flight, after a lost connection. */

#endif
