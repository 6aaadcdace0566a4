#include "core/gossip/topics/topic_dedup.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

#include <string.h>

struct origin {
    struct ulid id, boot;
    uint64_t newest_seq;                    /* the window ends here */
    uint64_t bits[TOPIC_DEDUP_WINDOW / 64]; /* bitmap, indexed by seq % TOPIC_DEDUP_WINDOW */
    struct token_bucket budget;
    uint64_t last_used;
    TREE_ENTRY(origin) by_id;
    TREE_ENTRY(origin) by_use;
};

static int compare_id(const struct origin *a, const struct origin *b)
{
    return ulid_compare(&a->id, &b->id);
}

static int compare_use(const struct origin *a, const struct origin *b)
{
    return (a->last_used > b->last_used) - (a->last_used < b->last_used);
}

TREE_DEFINE(origin_tree, origin, by_id, compare_id)
TREE_DEFINE(use_tree, origin, by_use, compare_use)

struct topic_dedup {
    struct origin_tree origins;
    struct use_tree lru;
    size_t count;
    uint64_t lru_clock;
};

struct topic_dedup *topic_dedup_new(void)
{
    return mem_alloc(sizeof(struct topic_dedup));
}

static void remove_origin(struct topic_dedup *s, struct origin *o)
{
    TREE_REMOVE(origin_tree, &s->origins, o);
    TREE_REMOVE(use_tree, &s->lru, o);
    s->count--;
    mem_free(o);
}

void topic_dedup_free(struct topic_dedup *s)
{
    struct origin *o, *next;
    TREE_FOREACH_SAFE(o, origin_tree, &s->origins, next)
    remove_origin(s, o);
    mem_free(s);
}

static struct origin *touch_origin(struct topic_dedup *s, const struct ulid *id)
{
    struct origin search = {.id = *id};
    struct origin *o = TREE_FIND(origin_tree, &s->origins, &search);
    if (o) {
        TREE_REMOVE(use_tree, &s->lru, o);
    } else {
        if (s->count == TOPIC_DEDUP_ORIGINS)
            remove_origin(s, TREE_FIRST(use_tree, &s->lru));
        o = mem_alloc(sizeof(*o));
        o->id = *id;
        TREE_INSERT(origin_tree, &s->origins, o);
        s->count++;
    }
    o->last_used = ++s->lru_clock;
    TREE_INSERT(use_tree, &s->lru, o);
    return o;
}

static uint64_t *word_of(struct origin *o, uint64_t seq)
{
    return &o->bits[seq % TOPIC_DEDUP_WINDOW / 64];
}

static uint64_t bit_of(uint64_t seq)
{
    return UINT64_C(1) << (seq % 64);
}

/* Moves the window's end to seq, and marks the skipped numbers as unseen. */
static void advance_window(struct origin *o, uint64_t seq)
{
    if (seq - o->newest_seq >= TOPIC_DEDUP_WINDOW) {
        memset(o->bits, 0, sizeof(o->bits));
    } else {
        for (uint64_t i = o->newest_seq + 1; i < seq; i++)
            *word_of(o, i) &= ~bit_of(i);
    }
    o->newest_seq = seq;
    *word_of(o, seq) |= bit_of(seq);
}

static bool mark_if_new(struct origin *o, uint64_t seq)
{
    if (seq > o->newest_seq) {
        advance_window(o, seq);
        return true;
    }
    if (o->newest_seq - seq >= TOPIC_DEDUP_WINDOW || *word_of(o, seq) & bit_of(seq))
        return false;
    *word_of(o, seq) |= bit_of(seq);
    return true;
}

enum topic_dedup_result topic_dedup_record(struct topic_dedup *s, const struct ulid *origin,
                                           const struct ulid *boot, uint64_t seq,
                                           struct token_rate per_origin, kith_time now_us)
{
    struct origin *o = touch_origin(s, origin);
    int order = ulid_compare(boot, &o->boot);
    if (order < 0)
        return TOPIC_DEDUP_STALE;
    if (order > 0) {
        o->boot = *boot;
        o->newest_seq = 0;
        memset(o->bits, 0, sizeof(o->bits));
    }
    if (!mark_if_new(o, seq))
        return TOPIC_DEDUP_DUPLICATE;
    return token_bucket_take(&o->budget, per_origin, now_us, 1, /* reserve_permille= */ 0)
               ? TOPIC_DEDUP_NEW
               : TOPIC_DEDUP_THROTTLED;
}
