#ifndef KITH_DAEMON_LOAD_POLLER_H
#define KITH_DAEMON_LOAD_POLLER_H
/*
 * Samples the open requests of autoscaled services for core/mesh/concurrency.h. HAProxy logs a request only when it
 * ends, so its counters are polled: every CONCURRENCY_EVERY_MS while there are requests, and otherwise every second.
 * The workers that reloads have replaced keep their streams, and are polled less often. Without such a service nothing
 * is polled.
 */
#include "core/mesh/mesh.h"
#include "daemon/mesh/proxy.h"

struct load_poller { /* valid when zeroed */
    kith_time next_us, previous_workers_us;
    bool has_services; /* at least one service is scaled by requests */
};

/* Takes the samples that are due. HAProxy must be up. */
void load_poller_sample(struct load_poller *poller, struct mesh *m, struct proxy *p,
                        kith_time now_us);
/* Returns KITH_NEVER if one call per second is enough. */
kith_time load_poller_deadline(const struct load_poller *poller);

#endif
