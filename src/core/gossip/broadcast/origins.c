#include "core/gossip/broadcast/origins.h"

#include "lib/base/mem.h"

/* Size of the sliding window below the highest number. Older numbers count as seen. */
#define WINDOW 64

struct origin {
    struct ulid id;
    uint64_t first, highest;    /* the first number that arrived, and the highest */
    uint64_t seen;              /* bit i is set if highest_seq - i was seen */
    struct origin *prev, *next; /* LRU list */
    TREE_ENTRY(origin) by_id;
};

static int compare_origin(const struct origin *a, const struct origin *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_FUNCTIONS(origin_tree, origin, by_id, compare_origin)

static struct origin *find_origin(const struct origins *set, const struct ulid *id)
{
    struct origin search = {.id = *id};
    struct origin_tree tree = set->tree;
    return TREE_FIND(origin_tree, &tree, &search);
}

static void lru_remove(struct origins *set, struct origin *o)
{
    *(o->prev ? &o->prev->next : &set->oldest) = o->next;
    *(o->next ? &o->next->prev : &set->latest) = o->prev;
}

static void lru_append(struct origins *set, struct origin *o)
{
    o->prev = set->latest;
    o->next = NULL;
    *(set->latest ? &set->latest->next : &set->oldest) = o;
    set->latest = o;
}

static void evict_oldest(struct origins *set)
{
    struct origin *o = set->oldest;
    lru_remove(set, o);
    TREE_REMOVE(origin_tree, &set->tree, o);
    mem_free(o);
    set->n--;
}

static struct origin *add_origin(struct origins *set, const struct cast_id *first)
{
    if (set->n == ORIGINS_MAX)
        evict_oldest(set);
    struct origin *o = mem_alloc(sizeof(*o));
    *o =
        (struct origin){.id = first->origin, .first = first->seq, .highest = first->seq, .seen = 1};
    TREE_INSERT(origin_tree, &set->tree, o);
    lru_append(set, o);
    set->n++;
    return o;
}

bool origins_has_seen(const struct origins *set, const struct cast_id *id)
{
    const struct origin *o = find_origin(set, &id->origin);
    if (!o || id->seq > o->highest)
        return false;
    return o->highest - id->seq >= WINDOW || (o->seen >> (o->highest - id->seq) & 1);
}

bool origins_is_gap(const struct origins *set, const struct cast_id *id)
{
    const struct origin *o = find_origin(set, &id->origin);
    return o && id->seq > o->first && !origins_has_seen(set, id);
}

void origins_mark_seen(struct origins *set, const struct cast_id *id)
{
    struct origin *o = find_origin(set, &id->origin);
    if (!o) {
        o = add_origin(set, id);
    } else if (id->seq > o->highest) {
        uint64_t up = id->seq - o->highest;
        if (id->seq >> 32 != o->highest >> 32) { /* the origin has restarted, and counts from 1 */
            uint64_t count = id->seq & UINT32_MAX;
            o->seen = count >= WINDOW ? 0 : UINT64_MAX << count;
        } else {
            o->seen = up >= WINDOW ? 0 : o->seen << up;
        }
        o->seen |= 1;
        o->highest = id->seq;
    } else if (o->highest - id->seq < WINDOW) {
        o->seen |= UINT64_C(1) << (o->highest - id->seq);
    }
    lru_remove(set, o);
    lru_append(set, o);
}

void origins_deinit(struct origins *set)
{
    struct origin *o, *next;
    TREE_FOREACH_SAFE(o, origin_tree, &set->tree, next)
    {
        TREE_REMOVE(origin_tree, &set->tree, o);
        mem_free(o);
    }
    *set = (struct origins){0};
}
