#include "core/control/audit/transfer_log.h"

/* The total of the outgoing transfers with the same destination, object, rule and outcome. */
struct transfer_total {
    TREE_ENTRY(transfer_total) by_key;
    struct bytes cluster, location, object, rule;
    bool withheld;
    uint64_t count, bytes;
};

static int compare_sums(const struct transfer_total *a, const struct transfer_total *b)
{
    int order = bytes_compare(a->object, b->object);

    order = order ? order : bytes_compare(a->cluster, b->cluster);
    order = order ? order : bytes_compare(a->location, b->location);
    order = order ? order : bytes_compare(a->rule, b->rule);
    return order ? order : (int)a->withheld - (int)b->withheld;
}

TREE_FUNCTIONS(transfer_totals, transfer_total, by_key, compare_sums)

void transfer_log_deinit(struct transfer_log *o)
{
    arena_deinit(&o->mem);
}

static struct transfer_total *create_sum(struct transfer_log *o, kith_time now_us,
                                         const struct transfer_total *key)
{
    struct transfer_total *sum = arena_alloc(&o->mem, sizeof(*sum));

    *sum = (struct transfer_total){.cluster = arena_bytes(&o->mem, key->cluster),
                                   .location = arena_bytes(&o->mem, key->location),
                                   .object = arena_bytes(&o->mem, key->object),
                                   .rule = arena_bytes(&o->mem, key->rule),
                                   .withheld = key->withheld};
    TREE_INSERT(transfer_totals, &o->totals, sum);
    if (o->count++ == 0)
        o->due_us = now_us + TRANSFER_LOG_INTERVAL;
    return sum;
}

void transfer_log_add(struct transfer_log *o, kith_time now_us,
                      const struct transfer_log_item *item)
{
    struct transfer_total key = {.cluster = item->cluster,
                                 .location = item->location,
                                 .rule = item->rule,
                                 .withheld = item->withheld};
    struct buf object = {0};

    buf_printf(&object, "%s:", item->kind);
    buf_append(&object, item->name.data, item->name.len);
    key.object = buf_bytes(&object);
    struct transfer_total *sum = TREE_FIND(transfer_totals, &o->totals, &key);

    if (!sum && o->count >= TRANSFER_LOG_MAX) {
        object.len -= item->name.len;
        buf_byte(&object, '*');
        key.object = buf_bytes(&object);
        sum = TREE_FIND(transfer_totals, &o->totals, &key);
    }
    if (!sum)
        sum = create_sum(o, now_us, &key);
    sum->count += item->count ? item->count : 1;
    sum->bytes += item->bytes;
    buf_deinit(&object);
}

kith_time transfer_log_deadline(const struct transfer_log *o)
{
    return o->count ? o->due_us : KITH_NEVER;
}

bool transfer_log_pop(struct transfer_log *o, struct audit_entry *ret)
{
    struct transfer_total *sum = TREE_FIRST(transfer_totals, &o->totals);

    if (!sum) {
        arena_deinit(&o->mem);
        *o = (struct transfer_log){0};
        return false;
    }
    TREE_REMOVE(transfer_totals, &o->totals, sum);
    *ret = (struct audit_entry){.verb = bytes_str(AUDIT_VERB_CROSS),
                                .who = sum->cluster,
                                .from = bytes_str("bridge"),
                                .objects = &sum->object,
                                .objects_n = 1,
                                .rule = sum->rule,
                                .result = bytes_str(sum->withheld ? "held" : "left"),
                                .place = sum->location,
                                .count = sum->count,
                                .bytes = sum->bytes};
    return true;
}
