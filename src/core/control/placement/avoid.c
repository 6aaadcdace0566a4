#include "core/control/placement/avoid.h"

#include "lib/base/mem.h"

void avoids_deinit(struct avoids *a)
{
    mem_free(a->items);
}

static struct avoid *find_avoid(const struct avoids *a, const struct ulid *service,
                                const struct slot *slot, const struct ulid *node)
{
    for (size_t k = 0; k < a->count; k++) {
        struct avoid *entry = &a->items[k];

        if (ulid_equal(&entry->service, service) && ulid_equal(&entry->node, node) &&
            slot_compare(&entry->slot, slot) == 0)
            return entry;
    }
    return NULL;
}

void avoids_expire(struct avoids *a, kith_time now_us)
{
    for (size_t k = a->count; k-- > 0;) {
        if (now_us >= a->items[k].until_us + AVOID_BACKOFF_MAX)
            a->items[k] = a->items[--a->count];
    }
}

void avoid_host(struct avoids *a, const struct placement *p, kith_time wait_us, kith_time now_us)
{
    struct avoid *entry = find_avoid(a, &p->service, &p->slot, &p->row.node);

    if (entry && ulid_equal(&entry->instance, &p->row.instance))
        return;
    if (!entry) {
        if (a->count == AVOIDS_MAX)
            a->count--;
        a->items = mem_grow(a->items, a->count + 1, sizeof(*a->items));
        entry = &a->items[a->count++];
        *entry = (struct avoid){.service = p->service, .node = p->row.node, .slot = p->slot};
    }
    kith_time longest_us = wait_us < AVOID_FAILED ? AVOID_FAILED : AVOID_BACKOFF_MAX;

    for (uint32_t k = 0; k < entry->attempts && wait_us < longest_us; k++)
        wait_us *= 2;
    entry->attempts++;
    entry->instance = p->row.instance;
    entry->until_us = now_us + kith_time_min(wait_us, longest_us);
}

void avoid_clear(struct avoids *a, const struct placement *p, const struct ulid *node)
{
    struct avoid *entry = find_avoid(a, &p->service, &p->slot, node);

    if (entry)
        *entry = a->items[--a->count];
}

struct slot_avoids avoids_of_slot(const struct avoids *a, const struct ulid *service,
                                  const struct slot *slot)
{
    struct slot_avoids ret = {0};

    for (size_t k = 0; k < a->count && ret.count <= AVOIDED_MAX; k++) {
        const struct avoid *entry = &a->items[k];

        if (slot_compare(&entry->slot, slot) != 0 || !ulid_equal(&entry->service, service))
            continue;
        if (ret.count < AVOIDED_MAX)
            ret.items[ret.count] = entry;
        ret.count++;
    }
    return ret;
}

bool is_avoided(const struct avoids *a, const struct ulid *service, const struct slot *slot,
                const struct ulid *node, kith_time now_us, kith_time *at_us)
{
    const struct avoid *entry = find_avoid(a, service, slot, node);

    if (!entry || now_us >= entry->until_us)
        return false;
    *at_us = kith_time_min(*at_us, entry->until_us);
    return true;
}
