#include "control/audit/breaks.h"

/* The finder's clock may be ahead. */
bool breaks_is_recent(const struct audit_break *one, kith_time wall_us)
{
    kith_time age_us = wall_us - one->at_ms * KITH_MS;

    return age_us < BREAKS_KEPT && age_us > -BREAKS_KEPT;
}

static void add_one(struct breaks *b, const struct audit_break *one)
{
    uint32_t at = 0;

    while (at < b->count && !ulid_equal(&b->items[at].node, &one->node))
        at++;
    if (at == b->count && at < AUDIT_HEAD_ROW_BREAKS_MAX_ITEMS)
        b->items[b->count++] = *one;
    else if (at < b->count && b->items[at].at_ms < one->at_ms)
        b->items[at] = *one;
}

void breaks_add(struct breaks *b, const struct audit_break *more, uint32_t n, kith_time wall_us)
{
    for (uint32_t i = b->count; i-- > 0;) {
        if (!breaks_is_recent(&b->items[i], wall_us))
            b->items[i] = b->items[--b->count];
    }
    for (uint32_t i = 0; i < n; i++) {
        if (breaks_is_recent(&more[i], wall_us))
            add_one(b, &more[i]);
    }
}
