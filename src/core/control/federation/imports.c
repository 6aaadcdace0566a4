#include "core/control/federation/imports.h"

#include "core/control/common/context.h"
#include "core/state/hash.h"
#include "core/wire/text.h"

static struct bytes prefix_of(struct bytes bridge, struct arena *mem)
{
    return bytes_str(arena_printf(mem, BYTES_FMT "/", BYTES_ARG(bridge)));
}

static struct bytes service_of(const struct row *row, struct bytes prefix)
{
    return bytes_of(row->key.data + prefix.len, row->key.len - prefix.len);
}

#define IMPORTS_FOREACH(row, t, prefix)                                                            \
    for (const struct row *row = state_first((t)->state, TABLE_ID_REMOTE, prefix); row;            \
         row = state_next((t)->state, row, prefix))

struct import_summary imports_summarize(const struct turn *t, struct bytes bridge)
{
    struct import_summary sum = {0};
    struct arena mem = {0};
    struct bytes prefix = prefix_of(bridge, &mem);

    IMPORTS_FOREACH(row, t, prefix)
    {
        sum.digest ^= hash64_pair(service_of(row, prefix), row->value);
        sum.count++;
    }
    arena_deinit(&mem);
    return sum;
}

uint32_t imports_hashes(const struct turn *t, struct bytes bridge, uint64_t **ret,
                        struct arena *mem)
{
    struct bytes prefix = prefix_of(bridge, mem);
    uint32_t n = 0;

    *ret = arena_array(mem, BRIDGE_SYNC_REQUEST_HAVE_MAX_ITEMS, sizeof(**ret));
    IMPORTS_FOREACH(row, t, prefix)
    {
        if (n < BRIDGE_SYNC_REQUEST_HAVE_MAX_ITEMS)
            (*ret)[n++] = hash64_pair(service_of(row, prefix), row->value);
    }
    return n;
}

/* Whether the name is usable in a key, and the row can be decoded. */
static bool is_valid_item(const struct bridge_item *item, struct arena *mem)
{
    struct remote_service s;
    struct wire_error err;

    return item->name.len && wire_text_ok(item->name) &&
           remote_service_decode(&s, item->row, mem, &err) == 0;
}

static bool has_name(const struct bridge_sync_response *rows, struct bytes name)
{
    uint64_t hash = hash64(name);
    uint32_t i = 0;

    while (i < rows->name_hashes_n && rows->name_hashes[i] != hash)
        i++;
    return i < rows->name_hashes_n;
}

void imports_apply(struct context *c, struct turn *t, struct bytes bridge,
                   const struct bridge_sync_response *rows)
{
    struct arena mem = {0};
    struct bytes prefix = prefix_of(bridge, &mem);

    for (uint32_t i = 0; i < rows->items_n; i++) {
        const struct bridge_item *item = &rows->items[i];

        if (!is_valid_item(item, &mem))
            continue;
        const char *key =
            arena_printf(&mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(bridge), BYTES_ARG(item->name));

        context_put(c, t, TABLE_ID_REMOTE, bytes_str(key), item->row, /* major= */ 0);
    }
    IMPORTS_FOREACH(row, t, prefix)
    {
        if (!has_name(rows, service_of(row, prefix)))
            context_delete(c, t, TABLE_ID_REMOTE, arena_bytes(&mem, row->key), /* major= */ 0);
    }
    arena_deinit(&mem);
}

void imports_drop(struct context *c, struct turn *t, struct bytes bridge)
{
    imports_apply(c, t, bridge, &(struct bridge_sync_response){0});
}
