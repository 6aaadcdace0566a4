/* `kith audit residency`: the gateways' lines about what crossed, added up. */
#include "base/mem.h"
#include "base/tree.h"
#include "cmd/kith/access/audit.h"
#include "view/audit_fields.h"

struct sum {
    TREE_ENTRY(sum) by_thing;
    struct residency_item item;
};

static int compare(const struct sum *a, const struct sum *b)
{
    int order = bytes_compare(a->item.cluster, b->item.cluster);

    order = order ? order : bytes_compare(b->item.result, a->item.result); /* left, then held */
    order = order ? order : bytes_compare(a->item.object, b->item.object);
    order = order ? order : bytes_compare(a->item.rule, b->item.rule);
    return order ? order : bytes_compare(a->item.place, b->item.place);
}

TREE_DEFINE(sums, sum, by_thing, compare)

struct report {
    struct sums sums;
    uint32_t count;
    struct arena mem;
};

static struct bytes text_of(const json_t *line, const char *name)
{
    const json_t *value = json_object_get(line, name);

    return bytes_of(json_string_value(value), json_string_length(value));
}

static struct residency_item *item_of(struct report *r, const json_t *line)
{
    struct sum like = {.item = {.cluster = text_of(line, "who"),
                                .place = text_of(line, "place"),
                                .object = text_of(line, "object"),
                                .result = text_of(line, "result"),
                                .rule = text_of(line, "rule")}};
    struct sum *sum = TREE_FIND(sums, &r->sums, &like);

    if (sum)
        return &sum->item;
    sum = arena_alloc(&r->mem, sizeof(*sum));
    sum->item = (struct residency_item){.cluster = arena_bytes(&r->mem, like.item.cluster),
                                        .place = arena_bytes(&r->mem, like.item.place),
                                        .object = arena_bytes(&r->mem, like.item.object),
                                        .result = arena_bytes(&r->mem, like.item.result),
                                        .rule = arena_bytes(&r->mem, like.item.rule)};
    TREE_INSERT(sums, &r->sums, sum);
    r->count++;
    return &sum->item;
}

static int add_lines(void *arg, struct bytes lines)
{
    struct report *r = arg;
    json_t *array = json_array();

    (void)audit_lines_parse(array, lines);
    for (size_t i = 0; i < json_array_size(array); i++) {
        const json_t *line = json_array_get(array, i);
        struct residency_item *item = item_of(r, line);
        struct bytes time = text_of(line, "time");

        item->count += (uint64_t)json_integer_value(json_object_get(line, "count"));
        item->bytes += (uint64_t)json_integer_value(json_object_get(line, "bytes"));
        if (!item->first.len || bytes_compare(time, item->first) < 0)
            item->first = arena_bytes(&r->mem, time);
        if (bytes_compare(time, item->last) > 0)
            item->last = arena_bytes(&r->mem, time);
    }
    json_decref(array);
    return KITH_DONE;
}

static int show(struct kith *k, struct report *r)
{
    struct residency_item *items = arena_array(&r->mem, r->count, sizeof(*items));
    struct residency_report says = {.items = items};
    struct sum *sum;

    TREE_FOREACH (sum, sums, &r->sums)
        items[says.items_n++] = sum->item;
    (void)view_answer(&k->out, WIRE_RESIDENCY_REPORT, &says, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_audit_residency(struct kith *k)
{
    struct report r = {0};
    struct audit_hosts hosts;
    uint32_t missing = 0;
    int status = audit_hosts_ask(&hosts, k, /* only= */ NULL);

    k->args.text[FLAG_WHO] = kith_word(k, 0); /* these lines have the cluster there */
    if (status == KITH_DONE)
        status = audit_read_all(k, &hosts, (struct get_audit){.part = AUDIT_PART_RESIDENCY},
                                add_lines, &r, &missing);
    if (status == KITH_DONE)
        status = show(k, &r);
    if (status == KITH_DONE && !hosts.on)
        kith_tell(
            "the audit log is off, so transfers between clusters are not counted: `kith audit "
            "on` turns it on");
    arena_deinit(&r.mem);
    mem_free(hosts.items);
    return status || !missing ? status : KITH_FAILED;
}
