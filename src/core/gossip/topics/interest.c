#include "core/gossip/topics/interest.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

#include <assert.h>
#include <string.h>

struct shared_pattern { /* a pattern, and the nodes that have it */
    struct bytes text;
    struct pattern pattern;
    struct ulid *nodes; /* sorted */
    size_t nodes_n;
    TREE_ENTRY(shared_pattern) by_text;
};

struct node {
    struct ulid id;
    struct shared_pattern *patterns[INTEREST_PATTERNS_MAX];
    uint32_t patterns_n;
    TREE_ENTRY(node) by_id;
};

struct cached_topic { /* a cached result of interest_find_peers() */
    struct bytes text;
    bool remote; /* the topic is from another cluster */
    struct ulid *peers;
    size_t peers_n;
    uint64_t last_used;
    TREE_ENTRY(cached_topic) by_text;
};

struct own_pattern { /* a pattern in this peer's row */
    struct bytes text;
    kith_time expires_us; /* KITH_NEVER while it has a subscriber */
};

static int compare_shared(const struct shared_pattern *a, const struct shared_pattern *b)
{
    return bytes_compare(a->text, b->text);
}

static int compare_node(const struct node *a, const struct node *b)
{
    return ulid_compare(&a->id, &b->id);
}

static int compare_cached(const struct cached_topic *a, const struct cached_topic *b)
{
    return a->remote == b->remote ? bytes_compare(a->text, b->text) : a->remote - b->remote;
}

TREE_DEFINE(shared_tree, shared_pattern, by_text, compare_shared)
TREE_DEFINE(node_tree, node, by_id, compare_node)
TREE_DEFINE(known_tree, cached_topic, by_text, compare_cached)

struct interest {
    struct gossip_ctx *core;
    struct shared_tree shared;
    struct node_tree nodes;
    struct known_tree cache;
    size_t cache_n;
    uint64_t lru_clock;
    struct own_pattern *own; /* sorted by text */
    size_t own_n;
    kith_time write_at_us, written_us;
    bool has_written_row;
};

static struct bytes copy_text(struct bytes text)
{
    return bytes_of(mem_copy(text.data, text.len), text.len);
}

static void free_text(struct bytes text)
{
    mem_free((void *)(uintptr_t)text.data);
}

struct interest *interest_new(struct gossip_ctx *core)
{
    struct interest *in = mem_alloc(sizeof(*in));
    in->core = core;
    in->write_at_us = KITH_NEVER;
    return in;
}

/* ---- the result cache ---- */

static void evict_topic(struct interest *in, struct cached_topic *c)
{
    TREE_REMOVE(known_tree, &in->cache, c);
    in->cache_n--;
    free_text(c->text);
    mem_free(c->peers);
    mem_free(c);
}

static void clear_cache(struct interest *in)
{
    struct cached_topic *c, *next;
    TREE_FOREACH_SAFE(c, known_tree, &in->cache, next)
    evict_topic(in, c);
}

static void evict_if_full(struct interest *in)
{
    struct cached_topic *c, *oldest = NULL;
    if (in->cache_n < INTEREST_TOPICS_MAX)
        return;
    TREE_FOREACH (c, known_tree, &in->cache) {
        if (!oldest || c->last_used < oldest->last_used)
            oldest = c;
    }
    assert(oldest);
    evict_topic(in, oldest);
}

/* ---- the index ---- */

static size_t lower_bound_id(const struct ulid *ids, size_t n, const struct ulid *id)
{
    size_t low = 0;
    while (low < n) {
        size_t middle = low + (n - low) / 2;
        if (ulid_compare(&ids[middle], id) < 0)
            low = middle + 1;
        else
            n = middle;
    }
    return low;
}

static void pattern_add_node(struct shared_pattern *s, const struct ulid *id)
{
    size_t at = lower_bound_id(s->nodes, s->nodes_n, id);
    s->nodes = mem_grow(s->nodes, s->nodes_n + 1, sizeof(*s->nodes));
    memmove(s->nodes + at + 1, s->nodes + at, (s->nodes_n - at) * sizeof(*s->nodes));
    s->nodes[at] = *id;
    s->nodes_n++;
}

static void pattern_remove_node(struct interest *in, struct shared_pattern *s,
                                const struct ulid *id)
{
    size_t at = lower_bound_id(s->nodes, s->nodes_n, id);
    s->nodes_n--;
    memmove(s->nodes + at, s->nodes + at + 1, (s->nodes_n - at) * sizeof(*s->nodes));
    if (s->nodes_n > 0)
        return;
    TREE_REMOVE(shared_tree, &in->shared, s);
    free_text(s->text);
    mem_free(s->nodes);
    mem_free(s);
}

/* Finds or creates the entry. NULL if the pattern does not parse, as when another version wrote it. */
static struct shared_pattern *get_or_add_pattern(struct interest *in, struct bytes text)
{
    struct shared_pattern search = {.text = text};
    struct shared_pattern *s = TREE_FIND(shared_tree, &in->shared, &search);
    struct pattern pattern;
    if (s || pattern_parse(&pattern, text) != 0)
        return s;
    s = mem_alloc(sizeof(*s));
    s->text = copy_text(text);
    s->pattern = pattern;
    TREE_INSERT(shared_tree, &in->shared, s);
    return s;
}

static struct node *get_or_add_node(struct interest *in, const struct ulid *id)
{
    struct node search = {.id = *id};
    struct node *n = TREE_FIND(node_tree, &in->nodes, &search);
    if (n)
        return n;
    n = mem_alloc(sizeof(*n));
    n->id = *id;
    TREE_INSERT(node_tree, &in->nodes, n);
    return n;
}

static void node_clear(struct interest *in, struct node *n)
{
    for (uint32_t i = 0; i < n->patterns_n; i++)
        pattern_remove_node(in, n->patterns[i], &n->id);
    n->patterns_n = 0;
}

static bool node_has(const struct node *n, const struct shared_pattern *s)
{
    for (uint32_t i = 0; i < n->patterns_n; i++) {
        if (n->patterns[i] == s)
            return true;
    }
    return false;
}

static void node_drop(struct interest *in, struct node *n)
{
    node_clear(in, n);
    TREE_REMOVE(node_tree, &in->nodes, n);
    mem_free(n);
}

void interest_apply_row(struct interest *in, const struct row *row)
{
    struct interest_row value = {0};
    struct arena mem = {0};
    struct wire_error err;
    struct ulid id;
    memcpy(id.b, row->key.data, sizeof(id.b));
    if (row->value.len > 0)
        (void)interest_row_decode(&value, row->value, &mem, &err); /* validated by core/state */
    struct node *n = get_or_add_node(in, &id);
    node_clear(in, n);
    for (uint32_t i = 0; i < value.patterns_n; i++) {
        struct shared_pattern *s = get_or_add_pattern(in, value.patterns[i]);
        if (!s || node_has(n, s))
            continue;
        pattern_add_node(s, &id);
        n->patterns[n->patterns_n++] = s;
    }
    if (n->patterns_n == 0)
        node_drop(in, n);
    clear_cache(in);
    arena_deinit(&mem);
}

void interest_on_members_changed(struct interest *in)
{
    clear_cache(in);
}

void interest_free(struct interest *in)
{
    struct node *n, *next;
    TREE_FOREACH_SAFE(n, node_tree, &in->nodes, next)
    node_drop(in, n);
    clear_cache(in);
    for (size_t i = 0; i < in->own_n; i++)
        free_text(in->own[i].text);
    mem_free(in->own);
    mem_free(in);
}

/* ---- matching ---- */

/* Merges the sorted list `more` into the sorted list *ret of length *n, without duplicates. */
static void merge_sorted_ids(struct ulid **ret, size_t *n, const struct ulid *more, size_t more_n)
{
    size_t a = 0, b = 0, count = 0;
    if (more_n == 0)
        return;
    struct ulid *all = mem_alloc((*n + more_n) * sizeof(*all));
    while (a < *n || b < more_n) {
        int order = a == *n ? 1 : b == more_n ? -1 : ulid_compare(&(*ret)[a], &more[b]);
        all[count++] = order <= 0 ? (*ret)[a] : more[b];
        a += order <= 0;
        b += order >= 0;
    }
    mem_free(*ret);
    *ret = all;
    *n = count;
}

static void filter_live_peers(struct interest *in, struct cached_topic *c)
{
    size_t n = 0;
    for (size_t i = 0; i < c->peers_n; i++) {
        if (!ulid_equal(&c->peers[i], &in->core->self) &&
            gossip_ctx_is_alive(in->core, &c->peers[i]))
            c->peers[n++] = c->peers[i];
    }
    c->peers_n = n;
}

static struct cached_topic *match_and_cache(struct interest *in, struct bytes text,
                                            const struct topic *topic)
{
    struct shared_pattern *s;
    evict_if_full(in);
    struct cached_topic *c = mem_alloc(sizeof(*c));
    c->text = copy_text(text);
    c->remote = topic->cluster.len > 0;
    TREE_FOREACH (s, shared_tree, &in->shared) {
        if (pattern_match(&s->pattern, topic))
            merge_sorted_ids(&c->peers, &c->peers_n, s->nodes, s->nodes_n);
    }
    filter_live_peers(in, c);
    TREE_INSERT(known_tree, &in->cache, c);
    in->cache_n++;
    return c;
}

size_t interest_find_peers(struct interest *in, struct bytes text, const struct topic *topic,
                           const struct ulid **ret)
{
    struct cached_topic search = {.text = text, .remote = topic->cluster.len > 0};
    struct cached_topic *c = TREE_FIND(known_tree, &in->cache, &search);
    if (!c)
        c = match_and_cache(in, text, topic);
    c->last_used = ++in->lru_clock;
    *ret = c->peers;
    return c->peers_n;
}

/* ---- this peer's row ---- */

/* The index of the pattern in `own`, or its insertion point. */
static size_t own_pattern_index(const struct interest *in, struct bytes text)
{
    size_t i = 0;
    while (i < in->own_n && bytes_compare(in->own[i].text, text) < 0)
        i++;
    return i;
}

/* Returns true if the pattern is new. */
static bool add_own_pattern(struct interest *in, struct bytes text)
{
    size_t at = own_pattern_index(in, text);
    if (at < in->own_n && bytes_equal(in->own[at].text, text)) {
        in->own[at].expires_us = KITH_NEVER;
        return false;
    }
    in->own = mem_grow(in->own, in->own_n + 1, sizeof(*in->own));
    memmove(in->own + at + 1, in->own + at, (in->own_n - at) * sizeof(*in->own));
    in->own[at] = (struct own_pattern){.text = copy_text(text), .expires_us = KITH_NEVER};
    in->own_n++;
    return true;
}

static void schedule_write(struct interest *in, kith_time at_us)
{
    if (in->has_written_row && at_us < in->written_us + INTEREST_WRITE_INTERVAL)
        at_us = in->written_us + INTEREST_WRITE_INTERVAL;
    in->write_at_us = kith_time_min(in->write_at_us, at_us);
}

void interest_set_patterns(struct interest *in, struct turn *t, const struct bytes *patterns,
                           size_t n)
{
    bool has_new_pattern = false;
    for (size_t i = 0; i < in->own_n; i++)
        in->own[i].expires_us = kith_time_min(in->own[i].expires_us, t->now_us + INTEREST_LINGER);
    for (size_t i = 0; i < n; i++)
        has_new_pattern = add_own_pattern(in, patterns[i]) || has_new_pattern;
    if (has_new_pattern)
        schedule_write(in, t->now_us);
    else
        schedule_write(in, t->now_us + INTEREST_LINGER);
}

static void expire_patterns(struct interest *in, kith_time now_us)
{
    size_t n = 0;
    for (size_t i = 0; i < in->own_n; i++) {
        if (in->own[i].expires_us > now_us)
            in->own[n++] = in->own[i];
        else
            free_text(in->own[i].text);
    }
    in->own_n = n;
}

/* When the next unused pattern expires. */
static kith_time next_expiry(const struct interest *in)
{
    kith_time at_us = KITH_NEVER;
    for (size_t i = 0; i < in->own_n; i++)
        at_us = kith_time_min(at_us, in->own[i].expires_us);
    return at_us;
}

/* Whether any local pattern may match messages from other clusters (TOPIC@CLUSTER). */
static bool has_remote_pattern(const struct interest *in)
{
    size_t i = 0;

    while (i < in->own_n && !memchr(in->own[i].text.data, '@', in->own[i].text.len))
        i++;
    return i < in->own_n;
}

static void write_row(struct interest *in, struct turn *t)
{
    struct bytes patterns[INTEREST_PATTERNS_MAX];
    struct interest_row value = {.patterns = patterns, .patterns_n = (uint32_t)in->own_n};
    struct buf out = {0};
    if (in->own_n > INTEREST_PATTERNS_MAX) {
        patterns[0] = bytes_str("#");
        patterns[1] = bytes_str("#@*");
        value.patterns_n = has_remote_pattern(in) ? 2 : 1;
    } else {
        for (size_t i = 0; i < in->own_n; i++)
            patterns[i] = in->own[i].text;
    }
    interest_row_encode(&out, &value);
    struct bytes key = ulid_bytes(&in->core->self);
    const struct row *stored = state_get(t->state, TABLE_ID_INTEREST, key);
    bool same = stored ? bytes_equal(stored->value, buf_bytes(&out)) : value.patterns_n == 0;
    if (!same && state_put(t->state, TABLE_ID_INTEREST, key, buf_bytes(&out), /* major= */ 0,
                           /* expires_ms= */ 0) == 0) {
        in->has_written_row = true;
        in->written_us = t->now_us;
    }
    buf_deinit(&out);
}

void interest_on_time(struct interest *in, struct turn *t)
{
    if (t->now_us < in->write_at_us || !in->core->is_member)
        return;
    expire_patterns(in, t->now_us);
    write_row(in, t);
    in->write_at_us = KITH_NEVER;
    kith_time drop_us = next_expiry(in);
    if (drop_us != KITH_NEVER)
        schedule_write(in, drop_us);
}

kith_time interest_deadline(const struct interest *in)
{
    return in->core->is_member ? in->write_at_us : KITH_NEVER;
}
