#ifndef KITH_CONTROL_UPTIME_H
#define KITH_CONTROL_UPTIME_H
/*
 * The fraction of a past window in which an instance was ready, counted from when it first became ready. Only outages
 * are stored, so the result is exact, and an instance without outages uses no memory. Beyond UPTIME_OUTAGES, the oldest
 * outage is dropped together with the time up to its end; a result states how much of the window it covers.
 */
#include "lib/base/time.h"

#define UPTIME_OUTAGES 256u

struct outage {
    kith_time from_us, until_us; /* KITH_NEVER: ongoing */
};

struct uptime { /* valid when zeroed: never ready so far */
    bool was_ever_ready;
    kith_time since_us;
    struct outage *outages; /* owned, the oldest first */
    uint32_t count;
};

struct uptime_share {
    kith_time observed_us, ready_us;
};

void uptime_deinit(struct uptime *u); /* leaves it zeroed and reusable */
/* Call whenever the readiness may have changed. */
void uptime_record(struct uptime *u, bool ready, kith_time now_us);
struct uptime_share uptime_of(const struct uptime *u, kith_time window_us, kith_time now_us);

#endif
