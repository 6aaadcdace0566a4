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
    struct ulid instance, to; /* to: the service that was asked last */
    uint64_t number;          /* 0: nothing is asked now */
    uint32_t turn, fails;     /* fails: in a row, of that one */
    kith_time next_us;
};

struct reaching { /* a zeroed one is valid and empty */
    struct reach items[REACHING_MAX];
    uint32_t count;
};

/* To be called about once a second. */
void reaching_look(struct reaching *r, struct locals *locals, struct context *c, struct turn *t);
/* False: it is no answer to what is asked here. */
bool reaching_checked(struct reaching *r, struct locals *locals, struct context *c, struct turn *t,
                      const struct event_checked *e);

#endif
