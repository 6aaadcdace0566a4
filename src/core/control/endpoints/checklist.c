#include "core/control/endpoints/checklist.h"

#include "core/wire/effect.h"

#include <string.h>

struct bytes checklist_default_id(struct bytes name, struct arena *mem)
{
    return bytes_str(arena_printf(mem, CHECKLIST_DEFAULT_PREFIX BYTES_FMT, BYTES_ARG(name)));
}

/* ---- lists ---- */

struct endpoint_check *checklist_find(const struct checklist *list, struct bytes id)
{
    for (uint32_t i = 0; i < list->n; i++) {
        if (bytes_equal(list->items[i].id, id))
            return &list->items[i];
    }
    return NULL;
}

struct endpoint_check *checklist_add(struct checklist *list, const struct endpoint_check *check)
{
    struct endpoint_check *entry = checklist_find(list, check->id);

    if (!entry && list->n == CHECKLIST_MAX)
        return NULL;
    if (!entry)
        entry = &list->items[list->n++];
    *entry = *check;
    return entry;
}

void checklist_remove(struct checklist *list, struct bytes id)
{
    struct endpoint_check *entry = checklist_find(list, id);

    if (!entry)
        return;
    size_t tail = list->n - (size_t)(entry - list->items) - 1;

    memmove(entry, entry + 1, tail * sizeof(*entry));
    list->n--;
}

void checklist_keep_results(struct checklist *list, const struct checklist *was, bool all)
{
    for (uint32_t i = 0; i < list->n; i++) {
        const struct endpoint_check *previous = checklist_find(was, list->items[i].id);

        if (!previous || (!all && !list->items[i].ttl_ms && !list->items[i].plan))
            continue;
        list->items[i].health = previous->health;
        list->items[i].output = previous->output;
    }
}

/* ---- rows ---- */

/* Earlier versions stored the ID of a separately registered check in the row's meta. */
static struct bytes legacy_check_id(const struct registration_row *row)
{
    for (uint32_t i = 0; i < row->meta_n; i++) {
        if (bytes_equal_str(row->meta[i].key, LOOKUP_META_CHECK))
            return row->meta[i].value;
    }
    return (struct bytes){0};
}

bool checklist_is_plain(const struct registration_row *row)
{
    return !row->checks_n && !legacy_check_id(row).len;
}

static bool has_implicit_check(const struct registration_row *row)
{
    return row->keep_on_expiry || row->health != ENDPOINT_HEALTH_PASSING || row->output.len;
}

struct checklist checklist_of(const struct registration_row *row, struct arena *mem)
{
    struct checklist list = {.items = arena_array(mem, CHECKLIST_MAX, sizeof(*list.items))};
    struct bytes legacy_id = legacy_check_id(row);

    for (uint32_t i = 0; i < row->checks_n && i < CHECKLIST_MAX; i++)
        list.items[list.n++] = row->checks[i];
    if (list.n || !has_implicit_check(row))
        return list;
    list.items[list.n++] = (struct endpoint_check){
        .id = legacy_id.len ? legacy_id : checklist_default_id(row->name, mem),
        .ttl_ms = row->keep_on_expiry ? row->ttl_ms : 0,
        .deregister_after_ms = row->keep_on_expiry ? row->deregister_after_ms : 0,
        .health = row->health,
        .output = row->output,
    };
    return list;
}

/* Returns the first check with the worst health, or NULL if the list is empty. */
static const struct endpoint_check *find_worst_check(const struct checklist *list)
{
    const struct endpoint_check *worst = NULL;

    for (uint32_t i = 0; i < list->n; i++) {
        if (!worst || list->items[i].health > worst->health)
            worst = &list->items[i];
    }
    return worst;
}

/* Returns the only check if the row's scalar fields can represent it; otherwise NULL. */
static const struct endpoint_check *find_plain_check(const struct registration_row *row,
                                                     const struct checklist *list,
                                                     struct arena *mem)
{
    const struct endpoint_check *first = list->items;

    return list->n == 1 && row->name.len && !first->name.len && !first->notes.len && !first->plan &&
                   bytes_equal(first->id, checklist_default_id(row->name, mem))
               ? first
               : NULL;
}

static void drop_legacy_check_id(struct registration_row *row, struct arena *mem)
{
    struct pair *meta = arena_array(mem, row->meta_n, sizeof(*meta));
    uint32_t n = 0;

    for (uint32_t i = 0; i < row->meta_n; i++) {
        if (!bytes_equal_str(row->meta[i].key, LOOKUP_META_CHECK))
            meta[n++] = row->meta[i];
    }
    row->meta = meta;
    row->meta_n = n;
}

void checklist_store(struct registration_row *row, const struct checklist *list, struct arena *mem)
{
    const struct endpoint_check *worst = find_worst_check(list),
                                *plain = find_plain_check(row, list, mem);
    bool has_check_timer =
        plain && (row->keep_on_expiry || plain->ttl_ms || plain->deregister_after_ms);

    if (row->keep_on_expiry ||
        has_check_timer) { /* Otherwise the TTL belongs to the registration itself. */
        row->ttl_ms = has_check_timer ? plain->ttl_ms : 0;
        row->deregister_after_ms = has_check_timer ? plain->deregister_after_ms : 0;
    }
    row->keep_on_expiry = has_check_timer;
    row->health = worst ? worst->health : ENDPOINT_HEALTH_PASSING;
    row->output = worst ? worst->output : (struct bytes){0};
    row->checks = list->items;
    row->checks_n = plain ? 0 : list->n;
    if (legacy_check_id(row).len)
        drop_legacy_check_id(row, mem);
}
