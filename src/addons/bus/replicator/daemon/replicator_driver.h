#ifndef KITH_BUS_REPLICATOR_DRIVER_H
#define KITH_BUS_REPLICATOR_DRIVER_H
/*
 * The replicator's access to JetStream. It translates each function of struct replicator_io into requests, and decides
 * only which server to ask: after a timeout it connects to the next one.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/replicator/replicator_io.h"

struct replicator_driver { /* Zero all fields except `conn`. */
    struct connection *conn;
    struct bus_link link;
    kith_time next_connect_us; /* Earliest time of the next connection attempt. */
    kith_time next_log_us;     /* Timeouts are not logged before this time. */
    unsigned attempt;          /* Selects the server that is tried first. */
    uint64_t timeouts;
};

/* Sets the context, which is borrowed, and the functions of the bus. */
void replicator_driver_attach(struct replicator_driver *d, struct replicator_io *io);
void replicator_driver_deinit(struct replicator_driver *d);

#endif
