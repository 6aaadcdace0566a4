#include "core/state/marks.h"

#include "lib/base/mem.h"

#include <assert.h>

static int compare_marked(const struct marked *a, const struct marked *b)
{
    const struct content *ca = a->content, *cb = b->content;

    if (ca->digest.key_hash != cb->digest.key_hash)
        return ca->digest.key_hash < cb->digest.key_hash ? -1 : 1;
    if (ca->table != cb->table)
        return (int)ca->table - (int)cb->table;
    int c = bytes_compare(content_ns(ca), content_ns(cb));
    return c != 0 ? c : bytes_compare(content_key(ca), content_key(cb));
}

TREE_FUNCTIONS(marked_tree, marked, by_key, compare_marked)

static void remove_from_queue(struct marks *m, struct marked *x)
{
    if (!x->token)
        return;
    *(x->prev ? &x->prev->next : &m->first) = x->next;
    *(x->next ? &x->next->prev : &m->last) = x->prev;
    x->prev = x->next = NULL;
    x->token = 0;
}

static void free_marked(struct marks *m, struct marked *x)
{
    TREE_REMOVE(marked_tree, &m->rows, x);
    content_release(x->content);
    mem_free(x);
}

static void free_if_done(struct marks *m, struct marked *x)
{
    if (!x->token && !x->slot[MARK_CHANGE] && !x->slot[MARK_BATCH] && !x->slot[MARK_PUSH])
        free_marked(m, x);
}

void marks_deinit(struct marks *m)
{
    struct marked *x, *next;

    TREE_FOREACH_SAFE(x, marked_tree, &m->rows, next)
    free_marked(m, x);
    for (int i = 0; i < MARK_COUNT; i++)
        mem_free(m->lists[i].items);
    *m = (struct marks){0};
}

struct marked *marks_find(const struct marks *m, const struct content *c)
{
    struct marked key = {.content = (struct content *)(uintptr_t)c};

    return TREE_FIND(marked_tree, (struct marked_tree *)(uintptr_t)&m->rows, &key);
}

static void set_content(struct marked *x, struct content *c, bool dropped)
{
    if (x->content != c) {
        content_release(x->content);
        x->content = content_reference(c);
    }
    x->dropped = dropped;
}

struct marked *marks_update(struct marks *m, struct content *c, bool dropped)
{
    struct marked *x = marks_find(m, c);

    if (x)
        set_content(x, c, dropped);
    return x;
}

struct marked *marks_add(struct marks *m, enum mark which, struct content *c, bool dropped)
{
    struct mark_list *list = &m->lists[which];
    struct marked *x = marks_update(m, c, dropped);

    if (!x) {
        x = mem_alloc(sizeof(*x));
        x->content = content_reference(c);
        x->dropped = dropped;
        TREE_INSERT(marked_tree, &m->rows, x);
    }
    if (x->slot[which])
        return x;
    MEM_RESERVE_ONE(list->items, list->count, list->cap);
    assert(list->count < UINT32_MAX);
    list->items[list->count++] = x;
    x->slot[which] = (uint32_t)list->count;
    return x;
}

void marks_remove(struct marks *m, enum mark which, struct marked *x)
{
    if (!x || !x->slot[which])
        return;
    m->lists[which].items[x->slot[which] - 1] = NULL;
    x->slot[which] = 0;
    free_if_done(m, x);
}

/* A cleared list keeps its memory up to this capacity. */
#define LIST_RETAINED_MAX 4096u

void marks_clear(struct marks *m, enum mark which)
{
    struct mark_list *list = &m->lists[which];

    for (size_t i = 0; i < list->count; i++) {
        struct marked *x = list->items[i];

        if (x) {
            x->slot[which] = 0;
            free_if_done(m, x);
        }
    }
    list->count = 0;
    if (list->cap <= LIST_RETAINED_MAX)
        return;
    mem_free(list->items);
    *list = (struct mark_list){0};
}

void marks_set_in_flight(struct marks *m, struct marked *x, uint64_t token)
{
    assert(!m->last || m->last->token <= token);
    remove_from_queue(m, x);
    x->token = token;
    x->prev = m->last;
    *(m->last ? &m->last->next : &m->first) = x;
    m->last = x;
}

void marks_on_stored(struct marks *m, uint64_t token)
{
    while (m->first && m->first->token <= token) {
        struct marked *x = m->first;

        remove_from_queue(m, x);
        free_if_done(m, x);
    }
}

void marks_on_store_failed(struct marks *m, uint64_t token)
{
    struct marked *next;

    for (struct marked *x = m->first; x; x = next) {
        next = x->next;
        if (x->token >= token)
            (void)marks_add(m, MARK_BATCH, x->content, x->dropped);
    }
}
