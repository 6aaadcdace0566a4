#include "core/control/kv/session_list.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "lib/base/hlc.h"

#include <stdlib.h>

static int compare_session_id(const void *id, const void *info)
{
    return ulid_compare(id, &((const struct session_info *)info)->id);
}

/* Sorted by id. Strings are allocated in mem. */
static void list_sessions(struct key_store *store, struct context *c, struct turn *t,
                          struct session_info *items, struct session_list *ret, struct arena *mem)
{
    struct session_entry *p = TREE_FIRST(session_entries, &store->sessions.index);

    while (p && ret->sessions_n < SESSION_LIST_SESSIONS_MAX_ITEMS) {
        struct session_row row;
        struct ulid id = p->id, node;

        p = session_index_group(p, &c->self).next;
        if (!sessions_read(store, c, t, &id, &node, &row, mem) || !session_is_alive(c, &node, &row))
            continue;
        items[ret->sessions_n++] = (struct session_info){
            .id = id,
            .name = row.name,
            .node = node,
            .node_name = node_name(&c->catalog, &node),
            .ttl_ms = row.ttl_ms,
            .delay_ms = row.delay_ms,
            .delete_keys = row.delete_keys,
            .survives_host = row.survives_host,
            .opened_ms = hlc_wall_us(row.opened) / KITH_MS,
        };
    }
}

static void add_locks(struct turn *t, struct session_info *items, uint32_t n, struct arena *mem)
{
    struct row row = {0};

    while (n > 0 && state_walk(t->state, TABLE_ID_LOCK, &row)) {
        struct lock_row lock;
        struct wire_error err;

        if (lock_row_decode(&lock, row.value, mem, &err) != 0)
            continue;
        struct session_info *info =
            bsearch(&lock.session, items, n, sizeof(*items), compare_session_id);

        if (!info)
            continue;
        info->locks++;
        if (info->keys_n == SESSION_INFO_KEYS_MAX_ITEMS)
            continue;
        struct bytes *keys = (struct bytes *)(uintptr_t)info->keys;

        if (!keys)
            info->keys = keys = arena_array(mem, SESSION_INFO_KEYS_MAX_ITEMS, sizeof(*keys));
        keys[info->keys_n++] = arena_bytes(mem, row.key);
    }
}

void session_list_reply(struct key_store *store, struct context *c, struct turn *t,
                        const struct incoming *in)
{
    struct session_list list = {0};
    struct session_entry *p;
    struct arena mem = {0};
    struct buf out = {0};
    size_t max = 0;

    TREE_FOREACH (p, session_entries, &store->sessions.index)
        max++;
    struct session_info *items = arena_array(&mem, max, sizeof(*items));

    list.sessions = items;
    list_sessions(store, c, t, items, &list, &mem);
    add_locks(t, items, list.sessions_n, &mem);
    session_list_encode(&out, &list);
    turn_reply(t, in, WIRE_SESSION_LIST, buf_bytes(&out), /* wait= */ 0);
    buf_deinit(&out);
    arena_deinit(&mem);
}
