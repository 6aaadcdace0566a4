#include "core/mesh/reloads.h"

/* Each one pays for so long; the first few on credit. */
bool reloads_may(const struct reloads *r, kith_time now_us)
{
    return r->paid_us <= now_us + (RELOADS_AT_ONCE - 1) * RELOADS_EVERY;
}

void reloads_note(struct reloads *r, kith_time now_us)
{
    r->paid_us = (r->paid_us > now_us ? r->paid_us : now_us) + RELOADS_EVERY;
}
