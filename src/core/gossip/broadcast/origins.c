#include "core/gossip/broadcast/origins.h"

#include "lib/base/mem.h"

/* Size of the sliding window below the highest number. Older numbers count as seen. */
#define WINDOW 64

struct origin {
    struct ulid id;
    uint64_t first, top;        /* the first number that arrived, and the highest */
    uint64_t seen;              /* bit i is set if highest - i was seen */
    struct origin *prev, *next; /* LRU list */
    TREE_ENTRY(origin) by_id;
};

static int compare_origin(const struct origin *a, const struct origin *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_FUNCTIONS(origin_tree, origin, by_id, compare_origin)

static struct origin *find_origin(const struct origins *s, const struct ulid *id)
{
    struct origin search = {.id = *id};
    struct origin_tree tree = s->tree;
    return TREE_FIND(origin_tree, &tree, &search);
}

static void lru_remove(struct origins *s, struct origin *o)
{
    *(o->prev ? &o->prev->next : &s->oldest) = o->next;
    *(o->next ? &o->next->prev : &s->latest) = o->prev;
}

static void lru_append(struct origins *s, struct origin *o)
{
    o->prev = s->latest;
    o->next = NULL;
    *(s->latest ? &s->latest->next : &s->oldest) = o;
    s->latest = o;
}

static void evict_oldest(struct origins *s)
{
    struct origin *o = s->oldest;
    lru_remove(s, o);
    TREE_REMOVE(origin_tree, &s->tree, o);
    mem_free(o);
    s->n--;
}

static struct origin *add_origin(struct origins *s, const struct cast_id *first)
{
    if (s->n == ORIGINS_MAX)
        evict_oldest(s);
    struct origin *o = mem_alloc(sizeof(*o));
    *o = (struct origin){.id = first->origin, .first = first->seq, .top = first->seq, .seen = 1};
    TREE_INSERT(origin_tree, &s->tree, o);
    lru_append(s, o);
    s->n++;
    return o;
}

bool origins_seen(const struct origins *s, const struct cast_id *id)
{
    const struct origin *o = find_origin(s, &id->origin);
    if (!o || id->seq > o->top)
        return false;
    return o->top - id->seq >= WINDOW || (o->seen >> (o->top - id->seq) & 1);
}

bool origins_is_gap(const struct origins *s, const struct cast_id *id)
{
    const struct origin *o = find_origin(s, &id->origin);
    return o && id->seq > o->first && !origins_seen(s, id);
}

void origins_mark(struct origins *s, const struct cast_id *id)
{
    struct origin *o = find_origin(s, &id->origin);
    if (!o) {
        o = add_origin(s, id);
    } else if (id->seq > o->top) {
        uint64_t up = id->seq - o->top;
        if (id->seq >> 32 != o->top >> 32) { /* the origin has restarted, and counts from 1 */
            uint64_t count = id->seq & UINT32_MAX;
            o->seen = count >= WINDOW ? 0 : UINT64_MAX << count;
        } else {
            o->seen = up >= WINDOW ? 0 : o->seen << up;
        }
        o->seen |= 1;
        o->top = id->seq;
    } else if (o->top - id->seq < WINDOW) {
        o->seen |= UINT64_C(1) << (o->top - id->seq);
    }
    lru_remove(s, o);
    lru_append(s, o);
}

void origins_deinit(struct origins *s)
{
    struct origin *o, *next;
    TREE_FOREACH_SAFE(o, origin_tree, &s->tree, next)
    {
        TREE_REMOVE(origin_tree, &s->tree, o);
        mem_free(o);
    }
    *s = (struct origins){0};
}
