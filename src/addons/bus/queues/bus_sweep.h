#ifndef KITH_BUS_SWEEP_H
#define KITH_BUS_SWEEP_H
/*
 * Finds dead letters whose advisory was lost. A part of the service kith-bus.
 *
 * A server reports a dead message once, without waiting for an acknowledgement. So BUS_ADVISORIES misses advisories
 * that are sent while it has no leader, or just before a power failure. Such a message stays in its queue, neither
 * pending nor in flight. For a while, so does a message that was acknowledged while its queue had no leader.
 *
 * The sweep first asks the leaders of the queue's consumers to step down. The new leaders remove the acknowledged
 * messages. Up to nats-server 2.10 they also read from disk that a dead message is in flight, find that it is dead, and
 * report it again. A message that is still there at the next sweep, below its consumer's floor, is dead, and this
 * module writes its advisory. The queues of the gateways have no limit on deliveries, and so no such messages: what is
 * left in them is for jobs/daemon/stranded_jobs.h.
 */
#include "addons/bus/nats/bus_link.h"

#define SWEEP_INTERVAL (10 * KITH_SEC)

/* An advisory is the server's notice that a message has used up its delivery attempts. A consumer's floor is the
 * sequence number up to which it has no message pending or in flight. */
struct sweep {
    struct bus_link link;
    json_t *suspects; /* The last sweep's findings, by queue name; initially NULL. */
};

/* Checks all queues once. Requests without a response are left for the next sweep. */
void sweep_queues(struct sweep *s);
void sweep_deinit(struct sweep *s);

#endif
