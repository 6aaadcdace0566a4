#include "core/control/placement/avoid.h"

#include "lib/base/mem.h"

void avoids_deinit(struct avoids *a)
{
    mem_free(a->items);
}

static struct avoid *find(const struct avoids *a, const struct ulid *service,
                          const struct slot *slot, const struct ulid *node)
{
    for (size_t k = 0; k < a->count; k++) {
        struct avoid *one = &a->items[k];

        if (ulid_equal(&one->service, service) && ulid_equal(&one->node, node) &&
            slot_compare(&one->slot, slot) == 0)
            return one;
    }
    return NULL;
}

void avoids_forget(struct avoids *a, kith_time now_us)
{
    for (size_t k = a->count; k-- > 0;) {
        if (now_us >= a->items[k].until_us + AVOID_LONGEST)
            a->items[k] = a->items[--a->count];
    }
}

void avoid_host(struct avoids *a, const struct placement *p, kith_time wait_us, kith_time now_us)
{
    struct avoid *one = find(a, &p->service, &p->slot, &p->row.node);

    if (one && ulid_equal(&one->instance, &p->row.instance))
        return;
    if (!one) {
        if (a->count == AVOIDS_MAX)
            a->count--;
        a->items = mem_grow(a->items, a->count + 1, sizeof(*a->items));
        one = &a->items[a->count++];
        *one = (struct avoid){.service = p->service, .node = p->row.node, .slot = p->slot};
    }
    kith_time longest_us = wait_us < AVOID_FAILED ? AVOID_FAILED : AVOID_LONGEST;

    for (uint32_t k = 0; k < one->tries && wait_us < longest_us; k++)
        wait_us *= 2;
    one->tries++;
    one->instance = p->row.instance;
    one->until_us = now_us + kith_time_min(wait_us, longest_us);
}

void avoid_pardon(struct avoids *a, const struct placement *p, const struct ulid *node)
{
    struct avoid *one = find(a, &p->service, &p->slot, node);

    if (one)
        *one = a->items[--a->count];
}

struct avoided avoids_of_slot(const struct avoids *a, const struct ulid *service,
                              const struct slot *slot)
{
    struct avoided ret = {0};

    for (size_t k = 0; k < a->count && ret.count <= AVOIDED_MAX; k++) {
        const struct avoid *one = &a->items[k];

        if (slot_compare(&one->slot, slot) != 0 || !ulid_equal(&one->service, service))
            continue;
        if (ret.count < AVOIDED_MAX)
            ret.items[ret.count] = one;
        ret.count++;
    }
    return ret;
}

bool is_avoided(const struct avoids *a, const struct ulid *service, const struct slot *slot,
                const struct ulid *node, kith_time now_us, kith_time *at_us)
{
    const struct avoid *one = find(a, service, slot, node);

    if (!one || now_us >= one->until_us)
        return false;
    *at_us = kith_time_min(*at_us, one->until_us);
    return true;
}
