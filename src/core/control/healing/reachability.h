#ifndef KITH_CONTROL_REACHABILITY_H
#define KITH_CONTROL_REACHABILITY_H
/*
 * Checks whether this host can reach the dependencies of an unhealthy instance: if not, the process is not at fault. It
 * connects to one healthy instance of each service in `needs` and `wants` in turn; two consecutive failures count. The
 * result is in the instance's row, for the coordinator and `kith why`. It runs only while auto-remediation is on.
 */
#include "core/control/host/local_instance.h"

#define REACHABILITY_INTERVAL (1 * KITH_SEC)
#define REACHABILITY_TIMEOUT  (1 * KITH_SEC)
#define REACHABILITY_MAX      16u /* instances at a time */

struct dependency_probe {
    struct ulid instance, target; /* `target` is the service probed last */
    uint64_t check_number;        /* of the outstanding probe; 0: none */
    uint32_t cursor, fails;       /* round-robin index; consecutive failures of `target` */
    kith_time next_us;
};

struct reachability { /* valid and empty when zeroed */
    struct dependency_probe items[REACHABILITY_MAX];
    uint32_t count;
};

/* Call about once a second. */
void reachability_tick(struct reachability *r, struct local_instances *locals, struct context *c,
                       struct turn *t);
/* Handles a check result. Returns false if it belongs to none of these probes. */
bool reachability_on_check_result(struct reachability *r, struct local_instances *locals,
                                  struct context *c, struct turn *t, const struct event_checked *e);

#endif
