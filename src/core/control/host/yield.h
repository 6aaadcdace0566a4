#ifndef KITH_CONTROL_YIELD_H
#define KITH_CONTROL_YIELD_H
/*
 * Decides when a local instance stops in favour of another instance of its slot. After a partition, a slot may have
 * several instances, and its placement may have been written by an isolated host. So a placement alone never stops a
 * running instance. A local instance X keeps running until the host of the named instance W, asked directly, confirms
 * that
 *
 *   W is healthy there, under this very placement, and is not about to stop;
 *
 * and X is unhealthy, is given up, or started after W. Then X is removed from lookups, and stops when W's host confirms
 * again YIELD_AFTER later. Without a response, X keeps running. So the oldest healthy instance of a slot never yields,
 * and a healthy instance yields only to a healthy one.
 */
#include "core/control/host/local.h"

struct context;
struct lost;

#define YIELD_AFTER (1 * KITH_SEC) /* out of lookups before it is told to end */
#define YIELD_AGAIN (1 * KITH_SEC) /* the other host is asked again */
/* That time doubles whenever the second confirmation times out. A slow host would otherwise never confirm in time, and
 * the instance would leave and enter the lookups forever, which adds to the load of all hosts. */
#define YIELD_DOUBLINGS_MAX 5

/* For an instance whose process is up, and the placement of its slot, which names another one on another host. True: it
 * is to end now. `at_us` is lowered to when to ask again. */
bool yield_settle(struct context *c, struct turn *t, struct local *i, const struct placement *p,
                  kith_time *at_us);
/* The same where the placement names another one on this host, which took over from it or was to do so. */
bool yield_beside(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                  const struct placement *p, kith_time *at_us);
/* The placement names it, or nobody: it stays as far as this module goes. */
void yield_stay(struct context *c, struct turn *t, struct local *i);

/* One that is to start here waits: a peer of an earlier release placed it, which takes a daemon that is away for the
 * end of all that it started, and what its slot had still answers, or is being asked. */
bool yield_awaits(struct lost *lost, const struct context *c, struct turn *t, const struct local *i,
                  kith_time *at_us);

/* Messages slot_ask and slot_told, of other hosts. */
void yield_asked(struct locals *locals, struct context *c, struct turn *t,
                 const struct incoming *in);
void yield_told(struct locals *locals, struct context *c, const struct incoming *in);

#endif
