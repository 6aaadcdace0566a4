#ifndef KITH_CONTROL_SLOT_WATCH_H
#define KITH_CONTROL_SLOT_WATCH_H
/*
 * Tracks unhealthy slots over time, on their service's coordinator: rows show an instance's state, but not for how
 * long, nor how often it exited. Pure. Nothing is kept for healthy slots.
 *
 *   crash-loop   it exited unexpectedly SLOT_WATCH_ENDS times within SLOT_WATCH_WINDOW
 *   hung         its process runs and its checks have failed for a while; if its host cannot reach its dependencies,
 *                this also applies to one that was never healthy. Or it had such a problem before, and does not become
 *                healthy within SLOT_WATCH_START; rows record that problem for hosts that did not see it
 */
#include "core/control/catalog/instances.h"
#include "lib/base/time.h"

#define SLOT_WATCH_ENDS   3u
#define SLOT_WATCH_WINDOW (5 * KITH_MIN)
#define SLOT_WATCH_ILL    (20 * KITH_SEC)
#define SLOT_WATCH_SETTLE (10 * KITH_SEC) /* well for less is as if it had not been; */
#define SLOT_WATCH_CALM   (5 * KITH_SEC) /* but checks that passed for so long do not fail in a row */
#define SLOT_WATCH_START  (5 * KITH_MIN) /* one that was well before does not take longer to start */
#define SLOT_WATCH_FOLLOWS                                                                         \
    (15 * KITH_SEC)                    /* what it relies on is well again: it follows by itself */
#define SLOT_WATCH_KEPT (1 * KITH_MIN) /* one that is well is forgotten then */
#define SLOT_WATCH_MAX                                                                             \
    1024u /* slots; of more nothing is kept: that much is no matter of single ones */

struct slot_now { /* as the rows have it */
    struct ulid service, instance;
    struct slot slot;
    uint32_t ends; /* of this instance by itself, so far */
    bool failed;   /* what the slot had before did, on another host */
    enum instance_state state;
    bool well;  /* healthy, and up for long enough */
    bool cut;   /* its host does not reach a service that it uses */
    bool waits; /* for what it needs, or that is ill itself */
    bool slow;  /* it may take any time to start, since it has state to recover */
};

struct slot_watch {
    struct ulid service, instance;
    struct slot slot;
    uint32_t told, ends; /* told: by the instance's row; ends: seen here, of the slot */
    kith_time end_us;    /* the last one */
    kith_time ill_us;    /* it is not well since then; 0: it is */
    kith_time sick_us;   /* it runs, and its checks fail since then; 0: not so */
    kith_time again_us;  /* it starts after such trouble, and is not well since then; 0: not so */
    kith_time well_us;   /* since then; 0: it is not */
    kith_time waits_us;  /* until then: what it relies on is ill, or was a moment ago */
    bool seen;
};

struct slot_watches { /* a zeroed one is valid and empty */
    struct slot_watch *items;
    uint32_t count, room;
};

void slot_watches_deinit(struct slot_watches *w);
bool slot_watch_has(const struct slot_watches *w, const struct ulid *service,
                    const struct slot *slot);
/* Looks at one slot; `keep`: also when it is well. NULL: there is nothing to be said of it. Valid until the next. */
const struct slot_watch *slot_watch_look(struct slot_watches *w, const struct slot_now *now,
                                         bool keep, kith_time now_us);
/* All were looked at: those that were not are forgotten, and who was well for long. */
void slot_watch_sweep(struct slot_watches *w, kith_time now_us);

/* It has just ended by itself: that may be over when it is looked at next. */
void slot_watch_ended(struct slot_watches *w, const struct slot_now *now, kith_time now_us);

/* One that ends again and again is not well only since it was started a moment ago. */
bool slot_watch_is_healthy(const struct slot_watch *w, kith_time now_us);
bool slot_watch_crashes(const struct slot_watch *w);
bool slot_watch_hangs(const struct slot_watch *w, kith_time for_us, kith_time now_us);

#endif
