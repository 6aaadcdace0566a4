#include "client/admin/audit_summary.h"

#include "formats/view/audit_fields.h"
#include "formats/view/diagnostics.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"

#include <stdlib.h>

/* ---- the newest lines ---- */

static int compare_newest_first(const void *a, const void *b)
{
    const struct audit_line *x = a, *y = b;
    int order = bytes_compare(y->time, x->time);

    order = order ? order : bytes_compare(y->node, x->node);
    return order ? order : (y->number > x->number) - (y->number < x->number);
}

static void keep_newest(struct audit_newest *n, size_t limit)
{
    if (n->count > 1)
        qsort(n->lines, n->count, sizeof(*n->lines), compare_newest_first);
    n->more = n->more || n->count > limit;
    while (n->count > limit)
        mem_free((void *)(uintptr_t)n->lines[--n->count].text.data);
}

int audit_newest_add(void *newest, struct bytes lines)
{
    struct audit_newest *n = newest;
    struct audit_line read;

    for (struct bytes line; audit_line_next(&lines, &line);) {
        if (!audit_line_read(&read, line))
            continue;
        MEM_RESERVE_ONE(n->lines, n->count, n->capacity);
        (void)audit_line_read(&n->lines[n->count++],
                              bytes_of(mem_copy(line.data, line.len), line.len));
    }
    if (n->count > 2 * n->wanted)
        keep_newest(n, n->wanted);
    return KITH_DONE;
}

void audit_newest_finish(struct audit_newest *n)
{
    keep_newest(n, n->wanted);
}

void audit_newest_deinit(struct audit_newest *n)
{
    keep_newest(n, 0);
    mem_free(n->lines);
}

/* ---- gaps ---- */

int audit_gaps_add(void *gaps, struct bytes lines)
{
    struct audit_gaps *g = gaps;
    struct audit_line line;
    struct ulid node;

    for (struct bytes text; audit_line_next(&lines, &text);) {
        if (!audit_line_read(&line, text) || ulid_parse(&node, line.node) != 0)
            continue;
        if (ulid_equal(&node, &g->node) && line.number != g->number + 1 && !g->count++)
            (void)kith_failed("in the log of " BYTES_FMT
                              " line %llu follows line %llu: see `kith audit verify`",
                              BYTES_ARG(audit_line_get_text(&line, "host")),
                              (unsigned long long)line.number, (unsigned long long)g->number);
        g->node = node;
        g->number = line.number;
    }
    return KITH_DONE;
}

/* ---- transfers ---- */

struct sum {
    TREE_ENTRY(sum) entry;
    struct residency_item item;
};

static int compare_sums(const struct sum *a, const struct sum *b)
{
    int order = bytes_compare(a->item.cluster, b->item.cluster);

    /* Reversed, so that the result "left" (sent) sorts before "held" (blocked). */
    order = order ? order : bytes_compare(b->item.result, a->item.result);
    order = order ? order : bytes_compare(a->item.object, b->item.object);
    order = order ? order : bytes_compare(a->item.rule, b->item.rule);
    return order ? order : bytes_compare(a->item.location, b->item.location);
}

TREE_DEFINE(sums, sum, entry, compare_sums)

struct audit_transfers {
    struct sums sums;
    uint32_t count;
    struct arena mem;
};

struct audit_transfers *audit_transfers_new(void)
{
    return mem_alloc(sizeof(struct audit_transfers));
}

void audit_transfers_free(struct audit_transfers *t)
{
    arena_deinit(&t->mem);
    mem_free(t);
}

static struct bytes text_of(const json_t *line, const char *name)
{
    const json_t *value = json_object_get(line, name);

    return bytes_of(json_string_value(value), json_string_length(value));
}

static struct residency_item *find_or_add_item(struct audit_transfers *t, const json_t *line)
{
    struct sum key = {.item = {.cluster = text_of(line, "who"),
                               .location = text_of(line, "place"),
                               .object = text_of(line, "object"),
                               .result = text_of(line, "result"),
                               .rule = text_of(line, "rule")}};
    struct sum *sum = TREE_FIND(sums, &t->sums, &key);

    if (sum)
        return &sum->item;
    sum = arena_alloc(&t->mem, sizeof(*sum));
    sum->item = (struct residency_item){.cluster = arena_bytes(&t->mem, key.item.cluster),
                                        .location = arena_bytes(&t->mem, key.item.location),
                                        .object = arena_bytes(&t->mem, key.item.object),
                                        .result = arena_bytes(&t->mem, key.item.result),
                                        .rule = arena_bytes(&t->mem, key.item.rule)};
    TREE_INSERT(sums, &t->sums, sum);
    t->count++;
    return &sum->item;
}

int audit_transfers_add(void *transfers, struct bytes lines)
{
    struct audit_transfers *t = transfers;
    json_t *array = json_array();

    (void)audit_lines_parse(array, lines);
    for (size_t i = 0; i < json_array_size(array); i++) {
        const json_t *line = json_array_get(array, i);
        struct residency_item *item = find_or_add_item(t, line);
        struct bytes time = text_of(line, "time");

        item->count += (uint64_t)json_integer_value(json_object_get(line, "count"));
        item->bytes += (uint64_t)json_integer_value(json_object_get(line, "bytes"));
        if (!item->first.len || bytes_compare(time, item->first) < 0)
            item->first = arena_bytes(&t->mem, time);
        if (bytes_compare(time, item->last) > 0)
            item->last = arena_bytes(&t->mem, time);
    }
    json_decref(array);
    return KITH_DONE;
}

struct residency_report audit_transfers_report(struct audit_transfers *t)
{
    struct residency_item *items = arena_array(&t->mem, t->count, sizeof(*items));
    struct residency_report report = {.items = items};
    struct sum *sum;

    TREE_FOREACH (sum, sums, &t->sums)
        items[report.items_n++] = sum->item;
    return report;
}
