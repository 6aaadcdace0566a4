#include "core/mesh/reloads.h"

/* A token bucket, stored as the time at which it is full again (GCRA). */
bool reloads_is_allowed(const struct reloads *r, kith_time now_us)
{
    return r->refilled_at_us <= now_us + (RELOADS_BURST - 1) * RELOADS_INTERVAL;
}

void reloads_record(struct reloads *r, kith_time now_us)
{
    r->refilled_at_us =
        (r->refilled_at_us > now_us ? r->refilled_at_us : now_us) + RELOADS_INTERVAL;
}
