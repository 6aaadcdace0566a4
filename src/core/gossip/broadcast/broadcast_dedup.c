#include "core/gossip/broadcast/broadcast_dedup.h"

#include "lib/base/mem.h"

/* Size of the sliding window below the highest number. Older numbers count as seen. */
#define WINDOW 64

struct origin {
    struct ulid id;
    uint64_t first_seq, highest_seq; /* the first number that arrived, and the highest */
    uint64_t seen_mask;              /* bit i is set if highest_seq - i was seen */
    struct origin *prev, *next;      /* LRU list */
    TREE_ENTRY(origin) by_id;
};

static int compare_origin(const struct origin *a, const struct origin *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_FUNCTIONS(origin_tree, origin, by_id, compare_origin)

static struct origin *find_origin(const struct broadcast_dedup *set, const struct ulid *id)
{
    struct origin search = {.id = *id};
    struct origin_tree tree = set->tree;
    return TREE_FIND(origin_tree, &tree, &search);
}

static void lru_remove(struct broadcast_dedup *set, struct origin *o)
{
    *(o->prev ? &o->prev->next : &set->oldest) = o->next;
    *(o->next ? &o->next->prev : &set->latest) = o->prev;
}

static void lru_append(struct broadcast_dedup *set, struct origin *o)
{
    o->prev = set->latest;
    o->next = NULL;
    *(set->latest ? &set->latest->next : &set->oldest) = o;
    set->latest = o;
}

static void evict_oldest(struct broadcast_dedup *set)
{
    struct origin *o = set->oldest;
    lru_remove(set, o);
    TREE_REMOVE(origin_tree, &set->tree, o);
    mem_free(o);
    set->n--;
}

static struct origin *add_origin(struct broadcast_dedup *set, const struct broadcast_id *first)
{
    if (set->n == BROADCAST_DEDUP_ORIGINS_MAX)
        evict_oldest(set);
    struct origin *o = mem_alloc(sizeof(*o));
    *o = (struct origin){
        .id = first->origin, .first_seq = first->seq, .highest_seq = first->seq, .seen_mask = 1};
    TREE_INSERT(origin_tree, &set->tree, o);
    lru_append(set, o);
    set->n++;
    return o;
}

bool broadcast_dedup_has_seen(const struct broadcast_dedup *set, const struct broadcast_id *id)
{
    const struct origin *o = find_origin(set, &id->origin);
    if (!o || id->seq > o->highest_seq)
        return false;
    return o->highest_seq - id->seq >= WINDOW || (o->seen_mask >> (o->highest_seq - id->seq) & 1);
}

bool broadcast_dedup_is_gap(const struct broadcast_dedup *set, const struct broadcast_id *id)
{
    const struct origin *o = find_origin(set, &id->origin);
    return o && id->seq > o->first_seq && !broadcast_dedup_has_seen(set, id);
}

void broadcast_dedup_mark_seen(struct broadcast_dedup *set, const struct broadcast_id *id)
{
    struct origin *o = find_origin(set, &id->origin);
    if (!o) {
        o = add_origin(set, id);
    } else if (id->seq > o->highest_seq) {
        uint64_t advance = id->seq - o->highest_seq;
        if (id->seq >> 32 !=
            o->highest_seq >> 32) { /* the origin has restarted, and counts from 1 */
            uint64_t count = id->seq & UINT32_MAX;
            o->seen_mask = count >= WINDOW ? 0 : UINT64_MAX << count;
        } else {
            o->seen_mask = advance >= WINDOW ? 0 : o->seen_mask << advance;
        }
        o->seen_mask |= 1;
        o->highest_seq = id->seq;
    } else if (o->highest_seq - id->seq < WINDOW) {
        o->seen_mask |= UINT64_C(1) << (o->highest_seq - id->seq);
    }
    lru_remove(set, o);
    lru_append(set, o);
}

void broadcast_dedup_deinit(struct broadcast_dedup *set)
{
    struct origin *o, *next;
    TREE_FOREACH_SAFE(o, origin_tree, &set->tree, next)
    {
        TREE_REMOVE(origin_tree, &set->tree, o);
        mem_free(o);
    }
    *set = (struct broadcast_dedup){0};
}
