#ifndef KITH_GATEWAY_TIMER_H
#define KITH_GATEWAY_TIMER_H
/* Timers that their owners embed, and can cancel. Times are those of clock_now_us(). */
#include "addons/bus/gateway/daemon/gateway.h"
#include "lib/base/tree.h"
#include "lib/os/clock.h"

struct gateway_timer { /* zeroed: not set. It must not move while it is set. */
    kith_time at_us;
    uint64_t order; /* 0: not set */
    void (*on_due)(struct gateway *g, void *user);
    void *user;
    TREE_ENTRY(gateway_timer) by_time;
};

struct gateway_timers *gateway_timers_new(void);
/* Runs the timers that are due. */
void gateway_timers_run(struct gateway *g);
kith_time gateway_timers_next(struct gateway *g); /* or KITH_NEVER */

/* Replaces any earlier setting. The timer fires once. */
void gateway_timer_set(struct gateway *g, struct gateway_timer *t, kith_time at_us,
                       void (*on_due)(struct gateway *g, void *user), void *user);
void gateway_timer_cancel(struct gateway *g, struct gateway_timer *t); /* It need not be set. */

#endif
