#include "core/control/audit/outflow.h"

/* The total of the outgoing transfers with the same destination, object, rule and outcome. */
struct outflow_sum {
    TREE_ENTRY(outflow_sum) by_key;
    struct bytes cluster, place, object, rule;
    bool withheld;
    uint64_t count, bytes;
};

static int compare_sums(const struct outflow_sum *a, const struct outflow_sum *b)
{
    int order = bytes_compare(a->object, b->object);

    order = order ? order : bytes_compare(a->cluster, b->cluster);
    order = order ? order : bytes_compare(a->place, b->place);
    order = order ? order : bytes_compare(a->rule, b->rule);
    return order ? order : (int)a->withheld - (int)b->withheld;
}

TREE_FUNCTIONS(outflow_sums, outflow_sum, by_key, compare_sums)

void outflow_deinit(struct outflow *o)
{
    arena_deinit(&o->mem);
}

static struct outflow_sum *create_sum(struct outflow *o, kith_time now_us,
                                      const struct outflow_sum *key)
{
    struct outflow_sum *sum = arena_alloc(&o->mem, sizeof(*sum));

    *sum = (struct outflow_sum){.cluster = arena_bytes(&o->mem, key->cluster),
                                .place = arena_bytes(&o->mem, key->place),
                                .object = arena_bytes(&o->mem, key->object),
                                .rule = arena_bytes(&o->mem, key->rule),
                                .withheld = key->withheld};
    TREE_INSERT(outflow_sums, &o->sums, sum);
    if (o->count++ == 0)
        o->due_us = now_us + OUTFLOW_INTERVAL;
    return sum;
}

void outflow_add(struct outflow *o, kith_time now_us, const struct outflow_item *item)
{
    struct outflow_sum key = {.cluster = item->cluster,
                              .place = item->place,
                              .rule = item->rule,
                              .withheld = item->withheld};
    struct buf object = {0};

    buf_printf(&object, "%s:", item->kind);
    buf_append(&object, item->name.data, item->name.len);
    key.object = buf_bytes(&object);
    struct outflow_sum *sum = TREE_FIND(outflow_sums, &o->sums, &key);

    if (!sum && o->count >= OUTFLOW_MAX) {
        object.len -= item->name.len;
        buf_byte(&object, '*');
        key.object = buf_bytes(&object);
        sum = TREE_FIND(outflow_sums, &o->sums, &key);
    }
    if (!sum)
        sum = create_sum(o, now_us, &key);
    sum->count += item->count ? item->count : 1;
    sum->bytes += item->bytes;
    buf_deinit(&object);
}

kith_time outflow_deadline(const struct outflow *o)
{
    return o->count ? o->due_us : KITH_NEVER;
}

bool outflow_pop(struct outflow *o, struct audit_entry *ret)
{
    struct outflow_sum *sum = TREE_FIRST(outflow_sums, &o->sums);

    if (!sum) {
        arena_deinit(&o->mem);
        *o = (struct outflow){0};
        return false;
    }
    TREE_REMOVE(outflow_sums, &o->sums, sum);
    *ret = (struct audit_entry){.verb = bytes_str(AUDIT_VERB_CROSS),
                                .who = sum->cluster,
                                .from = bytes_str("bridge"),
                                .objects = &sum->object,
                                .objects_n = 1,
                                .rule = sum->rule,
                                .result = bytes_str(sum->withheld ? "held" : "left"),
                                .place = sum->place,
                                .count = sum->count,
                                .bytes = sum->bytes};
    return true;
}
