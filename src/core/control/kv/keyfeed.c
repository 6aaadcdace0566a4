#include "core/control/kv/keyfeed.h"

#include "core/auth/rolebook.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/kv_txn.h"
#include "core/state/state.h"
#include "lib/base/mem.h"

#include <string.h>

struct keyfeed_name {
    enum table_id table;
    struct bytes key; /* owned */
    TREE_ENTRY(keyfeed_name) by_key;
};

static inline int compare_names(const struct keyfeed_name *a, const struct keyfeed_name *b)
{
    if (rolebook_has_table(a->table) != rolebook_has_table(b->table))
        return rolebook_has_table(a->table) ? -1 : 1;
    if (a->table != b->table)
        return a->table < b->table ? -1 : 1;
    return bytes_compare(a->key, b->key);
}

TREE_FUNCTIONS(keyfeed_names, keyfeed_name, by_key, compare_names)

static void remove_name(struct keyfeed *f, struct keyfeed_name *n)
{
    TREE_REMOVE(keyfeed_names, &f->pending, n);
    mem_free((void *)(uintptr_t)n->key.data);
    mem_free(n);
}

void keyfeed_deinit(struct keyfeed *f)
{
    struct keyfeed_name *n, *next;

    TREE_FOREACH_SAFE(n, keyfeed_names, &f->pending, next)
    remove_name(f, n);
}

void keyfeed_mark_changed(struct keyfeed *f, enum table_id table, struct bytes key)
{
    struct keyfeed_name wanted = {.table = table, .key = key};

    if (!f->enabled || TREE_FIND(keyfeed_names, &f->pending, &wanted))
        return;
    struct keyfeed_name *n = mem_alloc(sizeof(*n));

    n->table = table;
    n->key = bytes_of(mem_copy(key.data, key.len), key.len);
    TREE_INSERT(keyfeed_names, &f->pending, n);
}

void keyfeed_queue_snapshot(struct key_store *store, struct turn *t)
{
    static const enum table_id tables[] = {TABLE_ID_ROLE,      TABLE_ID_TOKEN, TABLE_ID_LOGIN,
                                           TABLE_ID_APP_TOKEN, TABLE_ID_STACK, TABLE_ID_KEY,
                                           TABLE_ID_SESSION};
    struct keyfeed *f = &store->keyfeed;

    f->starts_snapshot = true;
    f->snapshot_sent = false;
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        struct row row = {0};

        while (state_walk(t->state, tables[i], &row))
            keyfeed_mark_changed(f, tables[i], row.key);
    }
}

/* The generated told_* structs are the entries of an update. */
static struct key_update make_key_update(struct turn *t, struct bytes key, struct arena *mem)
{
    struct key_view v = key_view_read(t, key, mem);

    return (struct key_update){.gone = !v.exists, .info = key_view_info(&v, /* value= */ true)};
}

static struct session_update make_session_update(struct key_store *store, struct context *c,
                                                 struct turn *t, struct bytes key,
                                                 struct arena *mem)
{
    struct session_update s = {.gone = true};

    memcpy(s.id.b, key.data + sizeof(s.node.b), sizeof(s.id.b));
    if (sessions_read(store, c, t, &s.id, &s.node, &s.session, mem))
        s.gone = !session_is_alive(c, &s.node, &s.session);
    return s;
}

/* The token of an instance on a lost host may be invalid although its row still exists. */
static struct access_update make_access_update(const struct context *c, const struct turn *t,
                                               const struct keyfeed_name *n)
{
    size_t node = sizeof(struct ulid);
    struct row row = {0};

    if (n->table != TABLE_ID_APP_TOKEN ||
        rolebook_find(&c->rolebook, n->table, bytes_of(n->key.data + node, n->key.len - node)))
        (void)state_get_into(t->state, n->table, n->key, &row);
    return (struct access_update){.table = n->table, .key = n->key, .value = row.value};
}

void keyfeed_flush(struct key_store *store, struct context *c, struct turn *t)
{
    struct keyfeed *f = &store->keyfeed;
    struct arena mem = {0};
    struct keyfeed_name *n;
    uint32_t count = 0;

    if (!keyfeed_is_due(f))
        return;
    struct key_update *keys = arena_array(&mem, KEYFEED_BATCH, sizeof(*keys));
    struct session_update *sessions = arena_array(&mem, KEYFEED_BATCH, sizeof(*sessions));
    struct access_update *access = NULL;
    struct effect e = {.kind = EFFECT_KEYS,
                       .keys = {.number = ++f->sequence,
                                .full_begin = f->starts_snapshot,
                                .keys = keys,
                                .sessions = sessions,
                                .cluster = t->post->cluster}};

    TREE_FOREACH (n, keyfeed_names, &f->pending) {
        if (count++ == KEYFEED_BATCH)
            break;
        if (n->table == TABLE_ID_KEY) {
            keys[e.keys.keys_n++] = make_key_update(t, n->key, &mem);
        } else if (n->table == TABLE_ID_SESSION) {
            sessions[e.keys.sessions_n++] = make_session_update(store, c, t, n->key, &mem);
        } else {
            if (!access)
                e.keys.access = access = arena_array(&mem, KEYFEED_BATCH, sizeof(*access));
            access[e.keys.access_n++] = make_access_update(c, t, n);
        }
    }
    e.keys.full_end = !f->snapshot_sent && count <= KEYFEED_BATCH;
    effects_add(t->out, &e);
    for (uint32_t i = 0; i < e.keys.keys_n + e.keys.sessions_n + e.keys.access_n; i++)
        remove_name(f, TREE_FIRST(keyfeed_names, &f->pending));
    f->starts_snapshot = f->next_reserved = false;
    f->snapshot_sent = f->snapshot_sent || e.keys.full_end;
    arena_deinit(&mem);
}

bool keyfeed_is_due(const struct keyfeed *f)
{
    return f->enabled && (!f->snapshot_sent || f->next_reserved || !TREE_EMPTY(&f->pending));
}

uint64_t keyfeed_reserve_sequence(struct key_store *store)
{
    store->keyfeed.next_reserved = store->keyfeed.enabled;
    return store->keyfeed.enabled ? store->keyfeed.sequence + 1 : 0;
}
