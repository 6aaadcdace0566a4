#include "core/control/kv/session_index.h"

#include "core/state/state.h"
#include "lib/base/mem.h"

#include <string.h>

void session_index_deinit(struct session_entries *all)
{
    struct session_entry *p, *next;

    TREE_FOREACH_SAFE(p, session_entries, all, next)
    {
        TREE_REMOVE(session_entries, all, p);
        mem_free(p);
    }
}

static struct session_entry *find_or_add(struct session_entries *all, struct session_entry *key)
{
    struct session_entry *p = TREE_FIND(session_entries, all, key);

    if (p)
        return p;
    p = mem_alloc(sizeof(*p));
    p->id = key->id;
    p->node = key->node;
    p->end_us = KITH_NEVER;
    TREE_INSERT(session_entries, all, p);
    return p;
}

void session_index_on_row(struct session_entries *all, const struct row *row)
{
    struct session_entry key, *p;
    struct arena mem = {0};
    struct session_row value;
    struct wire_error err;

    memcpy(key.node.b, row->key.data, sizeof(key.node.b));
    memcpy(key.id.b, row->key.data + sizeof(key.node.b), sizeof(key.id.b));
    if ((row->flags & ROW_TOMBSTONE) || session_row_decode(&value, row->value, &mem, &err) != 0) {
        p = TREE_FIND(session_entries, all, &key);
        if (p)
            TREE_REMOVE(session_entries, all, p);
        mem_free(p);
    } else {
        p = find_or_add(all, &key);
        p->taken_from = value.previous_node;
        p->ttl_ms = value.ttl_ms;
        p->moves = value.takeovers;
        p->ended = value.ended;
        p->expired = value.expired;
        p->unwatched = value.survives_host;
    }
    arena_deinit(&mem);
}

struct session_group session_index_group(struct session_entry *first, const struct ulid *self)
{
    struct session_group g = {.first = first};
    struct session_entry *p = first;

    for (; p && ulid_equal(&p->id, &first->id); p = TREE_NEXT(session_entries, NULL, p)) {
        if (!g.winner || p->moves >= g.winner->moves)
            g.winner = p;
        if (ulid_equal(&p->node, self))
            g.own = p;
        g.n++;
    }
    g.next = p;
    return g;
}

struct session_group session_index_find(const struct session_entries *all, const struct ulid *id,
                                        const struct ulid *self)
{
    struct session_entry key = {.id = *id};
    struct session_entry *first =
        TREE_FROM(session_entries, (struct session_entries *)(uintptr_t)all, &key);

    if (!first || !ulid_equal(&first->id, id))
        return (struct session_group){0};
    return session_index_group(first, self);
}

bool session_takeover_is_void(const struct session_group *g)
{
    const struct session_entry *replaced = NULL;
    uint32_t ended_moves = 0;

    if (!g->winner || g->winner->ended || ulid_is_zero(&g->winner->taken_from))
        return false;
    for (struct session_entry *p = g->first; p != g->next;
         p = TREE_NEXT(session_entries, NULL, p)) {
        if (p->ended)
            ended_moves = p->moves > ended_moves ? p->moves : ended_moves;
        else if (ulid_equal(&p->node, &g->winner->taken_from))
            replaced = p;
    }
    return !replaced || ended_moves > replaced->moves;
}
