#ifndef KITH_CONTROL_ARRIVAL_H
#define KITH_CONTROL_ARRIVAL_H
/*
 * Slots that are to move to this host with their data, as their placement says.
 *
 *   probe   this host checks that it could start the instance, and fetches its image (preflight.h)
 *   live    the data are brought while the instance still runs there, again until little has changed since the pass
 *           before
 *   end     its host is asked to end it (handing.h)
 *   last    what has changed since is brought; its host hears that it is to wait on
 *   give    its host is asked to name the successor, which then starts here as any other instance does
 *
 * Whatever goes wrong, the instance goes on where it was, and all begins again after a pause that doubles. Others are
 * told how far it is by the row of the data (folders.h).
 *
 * When the slot is to be elsewhere after all, or the daemon was restarted meanwhile, what was brought is left over. It
 * is removed once the slot is healthy on another host.
 *
 * Once this host has asked for the slot, its copy may be the one that counts, whatever its rows say. So it neither
 * removes the copy nor starts another pass until the slot's host has answered that it has not given the slot away.
 */
#include "control/catalog/instances.h"
#include "state/turn.h"

#define ARRIVAL_PASSES 5 /* live ones at most */
#define ARRIVAL_LITTLE                                                                             \
    (UINT64_C(4) << 20)                  /* bytes of a pass after which the last one is soon done */
#define ARRIVAL_ASK       (50 * KITH_MS) /* its host, while everybody waits */
#define ARRIVAL_HOLD      (2 * KITH_SEC) /* and while data are brought */
#define ARRIVAL_PAUSE     (10 * KITH_SEC) /* after the first failure */
#define ARRIVAL_PAUSE_MAX (10 * KITH_MIN)

struct context;
struct locals;

enum arrival_step { ARRIVAL_PROBE, ARRIVAL_LIVE, ARRIVAL_END, ARRIVAL_LAST, ARRIVAL_GIVE };

struct arrival {
    struct ulid service, source; /* the host that has it */
    struct slot slot;
    struct ulid instance, successor; /* there, and here */
    struct ulid data;
    enum arrival_step step;
    uint64_t number; /* of the pass under way; 0: none */
    unsigned passes;
    uint64_t bytes;     /* of the last pass */
    int64_t started_ms; /* of the one that has ended */
    kith_time next_us, pause_us;
    bool job;          /* `instance` is the lineage, since none runs while the data move */
    bool may_be_given; /* see above */
    bool over;         /* it is left over; then only service, slot and data are known */
};

struct arrivals { /* a zeroed one is valid and empty */
    struct arrival *items;
    uint32_t count;
    bool looked; /* what an earlier run of the daemon left was taken up */
};

void arrivals_deinit(struct arrivals *a);
kith_time arrivals_settle(struct arrivals *arrivals, const struct locals *locals, struct context *c,
                          struct turn *t);
void arrivals_moved(struct arrivals *arrivals, struct locals *locals, struct context *c,
                    struct turn *t, const struct event_data_moved *e);
/* Message slot_handed. */
void arrivals_handed(struct arrivals *arrivals, struct context *c, struct turn *t,
                     const struct incoming *in);

#endif
