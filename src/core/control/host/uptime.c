#include "core/control/host/uptime.h"

#include "lib/base/mem.h"

#include <string.h>

void uptime_deinit(struct uptime *u)
{
    mem_free(u->outages);
    *u = (struct uptime){0};
}

static void begin_outage(struct uptime *u, kith_time now_us)
{
    if (u->count == UPTIME_OUTAGES) {
        u->since_us = u->outages[0].until_us;
        memmove(u->outages, u->outages + 1, --u->count * sizeof(*u->outages));
    } else {
        u->outages = mem_grow(u->outages, u->count + 1, sizeof(*u->outages));
    }
    u->outages[u->count++] = (struct outage){.from_us = now_us, .until_us = KITH_NEVER};
}

void uptime_record(struct uptime *u, bool ready, kith_time now_us)
{
    bool in_outage = u->count && u->outages[u->count - 1].until_us == KITH_NEVER;

    if (!u->was_ever_ready) {
        u->was_ever_ready = ready;
        u->since_us = now_us;
    } else if (ready && in_outage) {
        u->outages[u->count - 1].until_us = now_us;
    } else if (!ready && !in_outage) {
        begin_outage(u, now_us);
    }
}

struct uptime_share uptime_of(const struct uptime *u, kith_time window_us, kith_time now_us)
{
    kith_time observed_us = u->was_ever_ready ? kith_time_min(window_us, now_us - u->since_us) : 0;
    kith_time begin_us = now_us - observed_us, ready_us = observed_us;

    for (uint32_t k = 0; k < u->count; k++) {
        const struct outage *o = &u->outages[k];
        kith_time from_us = o->from_us > begin_us ? o->from_us : begin_us;
        kith_time until_us = kith_time_min(o->until_us, now_us);

        if (until_us > from_us)
            ready_us -= until_us - from_us;
    }
    return (struct uptime_share){.observed_us = observed_us, .ready_us = ready_us};
}
