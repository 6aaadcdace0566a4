#ifndef KITH_CONTROL_ARRIVAL_H
#define KITH_CONTROL_ARRIVAL_H
/*
 * Slots that move to this host with their data, as their placement specifies.
 *
 *   probe   this host checks that it could start the instance, and fetches its image (preflight.h)
 *   live    the data is copied while the instance still runs at the source, repeatedly until a pass changes little
 *   end     the source is asked to stop the instance (slot_handover.h)
 *   last    the remaining changes are copied; the source is asked to keep waiting
 *   give    the source is asked to name the successor, which then starts here like any other instance
 *
 * After any failure the instance continues at the source, and the move starts again after a delay that doubles. The
 * data's row shows the progress (data_dirs.h).
 *
 * If the slot goes elsewhere after all, or the daemon restarts in the meantime, the copy is left over. It is removed
 * once the slot is healthy on another host.
 *
 * Once this host has requested the slot, its copy may be the authoritative one, whatever its rows show. So it neither
 * removes the copy nor starts another pass until the source has confirmed that it still has the slot.
 */
#include "core/control/catalog/instances.h"
#include "core/state/turn.h"

#define ARRIVAL_PASSES 5 /* maximum number of live passes */
#define ARRIVAL_SMALL_PASS                                                                         \
    (UINT64_C(4) << 20) /* After a live pass of fewer bytes, the last pass will be short. */
#define ARRIVAL_POLL (50 * KITH_MS) /* request interval while the service waits for the handover */
#define ARRIVAL_KEEPALIVE                                                                          \
    (2 * KITH_SEC) /* request interval otherwise, such as during the last pass */
#define ARRIVAL_BACKOFF     (10 * KITH_SEC) /* after the first failure */
#define ARRIVAL_BACKOFF_MAX (10 * KITH_MIN)

struct context;
struct locals;

enum arrival_step { ARRIVAL_PROBE, ARRIVAL_LIVE, ARRIVAL_END, ARRIVAL_LAST, ARRIVAL_GIVE };

struct arrival {
    struct ulid service, source; /* `source` is the host that has the slot */
    struct slot slot;
    struct ulid instance, successor; /* at the source; on this host */
    struct ulid data;
    enum arrival_step step;
    uint64_t pass_id; /* of the pass under way; 0: none */
    unsigned passes;
    uint64_t bytes;     /* of the last pass */
    int64_t started_ms; /* start time of the instance that was stopped at the source */
    kith_time next_us, backoff_us;
    /* A job has no running instance during the move, so `instance` is the lineage (id of the data). */
    bool job;
    bool maybe_handed_over; /* the source may have handed the slot over; see above */
    bool abandoned;         /* the copy is left over; only service, slot and data are reliable */
};

struct arrivals { /* valid and empty when zeroed */
    struct arrival *items;
    uint32_t count;
    bool scanned; /* the copies left by the previous daemon have been collected */
};

void arrivals_deinit(struct arrivals *a);
/* Starts, advances and cleans up the moves to this host. Returns when to call again. */
kith_time arrivals_reconcile(struct arrivals *arrivals, const struct locals *locals,
                             struct context *c, struct turn *t);
void arrivals_on_pass_done(struct arrivals *arrivals, struct locals *locals, struct context *c,
                           struct turn *t, const struct event_data_moved *e);
/* Handles slot_handed, the source's response to a handover request. */
void arrivals_on_handover(struct arrivals *arrivals, struct context *c, struct turn *t,
                          const struct incoming *in);

#endif
