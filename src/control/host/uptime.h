#ifndef KITH_CONTROL_UPTIME_H
#define KITH_CONTROL_UPTIME_H
/*
 * For how much of a past window an instance was ready, counted from when it first was. Only its outages are kept, so
 * the answer is exact, and one that has none takes no memory. Of more than UPTIME_OUTAGES the oldest is forgotten with
 * the time up to its end: an answer says how much of the window it knows.
 */
#include "base/time.h"

#include <stdbool.h>

#define UPTIME_OUTAGES 256u

struct outage {
    kith_time from_us, until_us; /* KITH_NEVER: it lasts */
};

struct uptime { /* a zeroed one is valid: it has not been ready yet */
    bool began;
    kith_time since_us;
    struct outage *outages; /* owned, the oldest first */
    uint32_t count;
};

struct uptime_share {
    kith_time observed_us, ready_us;
};

void uptime_deinit(struct uptime *u); /* and it is a zeroed one again */
/* Whenever that may have changed. */
void uptime_note(struct uptime *u, bool ready, kith_time now_us);
struct uptime_share uptime_of(const struct uptime *u, kith_time window_us, kith_time now_us);

#endif
