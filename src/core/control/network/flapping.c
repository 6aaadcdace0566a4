#include "core/control/network/flapping.h"

#include "lib/base/mem.h"

void flapping_deinit(struct flapping *f)
{
    mem_free(f->items);
    *f = (struct flapping){0};
}

bool flapping_is_false_death(const struct member *before, const struct member *now)
{
    return before->state == MEMBER_STATE_DEAD && now->state == MEMBER_STATE_ALIVE && before->row &&
           now->row && now->incarnation > before->incarnation &&
           before->row->started_ms == now->row->started_ms;
}

void flapping_record(struct flapping *f, const struct ulid *node, kith_time now_us)
{
    struct flap_history history = {.node = *node, .first_us = now_us};
    uint32_t kept = 0;

    for (uint32_t k = 0; k < f->count; k++) {
        if (now_us - f->items[k].last_us > FLAPPING_GAP)
            continue;
        if (ulid_equal(&f->items[k].node, node))
            history = f->items[k];
        else
            f->items[kept++] = f->items[k];
    }
    history.deaths++;
    history.last_us = now_us;
    MEM_RESERVE_ONE(f->items, kept, f->capacity);
    f->items[kept] = history;
    f->count = kept + 1;
}

bool flapping_is_active(const struct flap_history *h, kith_time now_us)
{
    kith_time span_us = h->last_us - h->first_us, quiet_us = now_us - h->last_us;

    return h->deaths >= FLAPPING_DEATHS && span_us >= FLAPPING_SPAN && quiet_us <= FLAPPING_GAP &&
           (quiet_us < FLAPPING_SETTLE || quiet_us < 2 * span_us / (h->deaths - 1));
}
