#include "core/gossip/overlay/nearby.h"

static struct nearby_entry *find_entry(struct nearby *n, const struct ulid *id)
{
    for (size_t i = 0; i < NEARBY_MAX; i++) {
        if (ulid_equal(&n->entries[i].id, id))
            return &n->entries[i];
    }
    return NULL;
}

/* Returns a free entry, or else the farthest if the new candidate is nearer or unmeasured. NULL otherwise. */
static struct nearby_entry *pick_entry_to_fill(struct nearby *n, kith_time rtt_us)
{
    struct nearby_entry *farthest = NULL;
    for (size_t i = 0; i < NEARBY_MAX; i++) {
        struct nearby_entry *e = &n->entries[i];
        if (ulid_is_zero(&e->id))
            return e;
        if (!farthest || e->rtt_us > farthest->rtt_us)
            farthest = e;
    }
    return farthest->rtt_us > rtt_us ? farthest : NULL;
}

void nearby_update(struct nearby *n, const struct ulid *id, kith_time rtt_us)
{
    struct nearby_entry *e = find_entry(n, id);
    if (!e) {
        e = pick_entry_to_fill(n, rtt_us);
        if (!e)
            return;
        *e = (struct nearby_entry){.id = *id};
    }
    if (rtt_us > 0 && (e->rtt_us == 0 || rtt_us < e->rtt_us))
        e->rtt_us = rtt_us;
}

bool nearby_is_measured(const struct nearby *n, const struct ulid *id)
{
    for (size_t i = 0; i < NEARBY_MAX; i++) {
        if (ulid_equal(&n->entries[i].id, id))
            return n->entries[i].rtt_us > 0;
    }
    return false;
}

void nearby_forget(struct nearby *n, const struct ulid *id)
{
    struct nearby_entry *e = find_entry(n, id);
    if (e)
        *e = (struct nearby_entry){0};
}

void nearby_defer(struct nearby *n, const struct ulid *id, kith_time until_us)
{
    struct nearby_entry *e = find_entry(n, id);
    if (e)
        e->retry_at_us = until_us;
}

static bool is_eligible(const struct nearby_entry *e, const struct ulid *except, size_t except_n)
{
    if (ulid_is_zero(&e->id))
        return false;
    for (size_t i = 0; i < except_n; i++) {
        if (ulid_equal(&except[i], &e->id))
            return false;
    }
    return true;
}

const struct nearby_entry *nearby_find_nearest(const struct nearby *n, const struct ulid *except,
                                               size_t except_n, kith_time now_us)
{
    const struct nearby_entry *best = NULL;
    for (size_t i = 0; i < NEARBY_MAX; i++) {
        const struct nearby_entry *e = &n->entries[i];
        if (e->rtt_us > 0 && e->retry_at_us <= now_us && is_eligible(e, except, except_n) &&
            (!best || e->rtt_us < best->rtt_us))
            best = e;
    }
    return best;
}

const struct nearby_entry *nearby_pick_unmeasured(struct nearby *n, const struct ulid *except,
                                                  size_t except_n)
{
    for (size_t i = 0; i < NEARBY_MAX; i++) {
        struct nearby_entry *e = &n->entries[i];
        if (e->rtt_us > 0 || !is_eligible(e, except, except_n))
            continue;
        if (e->pings_sent++ < NEARBY_PINGS_MAX)
            return e;
        *e = (struct nearby_entry){0};
    }
    return NULL;
}
