#include "core/control/placement/host_backoff.h"

#include "lib/base/mem.h"

void host_backoffs_deinit(struct host_backoffs *a)
{
    mem_free(a->items);
}

static struct host_backoff *find_backoff(const struct host_backoffs *a, const struct ulid *service,
                                         const struct slot *slot, const struct ulid *node)
{
    for (size_t k = 0; k < a->count; k++) {
        struct host_backoff *entry = &a->items[k];

        if (ulid_equal(&entry->service, service) && ulid_equal(&entry->node, node) &&
            slot_compare(&entry->slot, slot) == 0)
            return entry;
    }
    return NULL;
}

void host_backoffs_expire(struct host_backoffs *a, kith_time now_us)
{
    for (size_t k = a->count; k-- > 0;) {
        if (now_us >= a->items[k].until_us + HOST_BACKOFF_DELAY_MAX)
            a->items[k] = a->items[--a->count];
    }
}

void host_backoff_start(struct host_backoffs *a, const struct placement *p, kith_time wait_us,
                        kith_time now_us)
{
    struct host_backoff *entry = find_backoff(a, &p->service, &p->slot, &p->row.node);

    if (entry && ulid_equal(&entry->instance, &p->row.instance))
        return;
    if (!entry) {
        if (a->count == HOST_BACKOFFS_MAX)
            a->count--;
        a->items = mem_grow(a->items, a->count + 1, sizeof(*a->items));
        entry = &a->items[a->count++];
        *entry = (struct host_backoff){.service = p->service, .node = p->row.node, .slot = p->slot};
    }
    kith_time longest_us =
        wait_us < HOST_BACKOFF_FAILED ? HOST_BACKOFF_FAILED : HOST_BACKOFF_DELAY_MAX;

    for (uint32_t k = 0; k < entry->attempts && wait_us < longest_us; k++)
        wait_us *= 2;
    entry->attempts++;
    entry->instance = p->row.instance;
    entry->until_us = now_us + kith_time_min(wait_us, longest_us);
}

void host_backoff_clear(struct host_backoffs *a, const struct placement *p, const struct ulid *node)
{
    struct host_backoff *entry = find_backoff(a, &p->service, &p->slot, node);

    if (entry)
        *entry = a->items[--a->count];
}

struct slot_backoffs host_backoffs_of_slot(const struct host_backoffs *a,
                                           const struct ulid *service, const struct slot *slot)
{
    struct slot_backoffs ret = {0};

    for (size_t k = 0; k < a->count && ret.count <= SLOT_BACKOFFS_MAX; k++) {
        const struct host_backoff *entry = &a->items[k];

        if (slot_compare(&entry->slot, slot) != 0 || !ulid_equal(&entry->service, service))
            continue;
        if (ret.count < SLOT_BACKOFFS_MAX)
            ret.items[ret.count] = entry;
        ret.count++;
    }
    return ret;
}

bool host_backoff_is_active(const struct host_backoffs *a, const struct ulid *service,
                            const struct slot *slot, const struct ulid *node, kith_time now_us,
                            kith_time *at_us)
{
    const struct host_backoff *entry = find_backoff(a, service, slot, node);

    if (!entry || now_us >= entry->until_us)
        return false;
    *at_us = kith_time_min(*at_us, entry->until_us);
    return true;
}
