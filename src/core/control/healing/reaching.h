#ifndef KITH_CONTROL_REACHING_H
#define KITH_CONTROL_REACHING_H
/*
 * Checks whether this host can reach the dependencies of an unhealthy instance: if not, the process is not at fault. It
 * connects to one healthy instance of each service in `needs` and `wants` in turn; two consecutive failures count. The
 * result is in the instance's row, for the coordinator and `kith why`. It runs only while auto-remediation is on.
 */
#include "core/control/host/local.h"

#define REACHING_EVERY   (1 * KITH_SEC)
#define REACHING_TIMEOUT (1 * KITH_SEC)
#define REACHING_MAX     16u /* instances at a time */

struct reach {
    struct ulid instance, to; /* `target` is the service probed last */
    uint64_t number;          /* of the outstanding probe; 0: none */
    uint32_t turn, fails;     /* round-robin index; consecutive failures of `target` */
    kith_time next_us;
};

struct reaching { /* valid and empty when zeroed */
    struct reach items[REACHING_MAX];
    uint32_t count;
};

/* Call about once a second. */
void reaching_look(struct reaching *r, struct locals *locals, struct context *c, struct turn *t);
/* Handles a check result. Returns false if it belongs to none of these probes. */
bool reaching_checked(struct reaching *r, struct locals *locals, struct context *c, struct turn *t,
                      const struct event_checked *e);

#endif
