#include "core/mesh/reloads.h"

/* A token bucket, stored as the time at which it is full again (GCRA). */
bool reloads_may(const struct reloads *r, kith_time now_us)
{
    return r->paid_us <= now_us + (RELOADS_AT_ONCE - 1) * RELOADS_EVERY;
}

void reloads_note(struct reloads *r, kith_time now_us)
{
    r->paid_us = (r->paid_us > now_us ? r->paid_us : now_us) + RELOADS_EVERY;
}
