#include "api/model/key_cache.h"

#include "lib/base/hlc.h"
#include "lib/base/mem.h"

struct key_cache_view {
    TREE_ENTRY(key_cache_view) by_query;
    TAILQ_ENTRY(key_cache_view) by_use;
    enum key_cache_kind kind;
    struct bytes prefix, separator; /* owned */
    struct resource resource;
};

static inline int compare_keys(const struct key_cache_key *a, const struct key_cache_key *b)
{
    return bytes_compare(a->name, b->name);
}

static inline int compare_sessions(const struct key_cache_session *a,
                                   const struct key_cache_session *b)
{
    return ulid_compare(&a->info.id, &b->info.id);
}

static inline int compare_views(const struct key_cache_view *a, const struct key_cache_view *b)
{
    int order = (a->kind > b->kind) - (a->kind < b->kind);

    if (order == 0)
        order = bytes_compare(a->prefix, b->prefix);
    return order ? order : bytes_compare(a->separator, b->separator);
}

TREE_FUNCTIONS(key_cache_keys, key_cache_key, by_name, compare_keys)
TREE_FUNCTIONS(key_cache_sessions, key_cache_session, by_id, compare_sessions)
TREE_FUNCTIONS(key_cache_views, key_cache_view, by_query, compare_views)

static struct bytes dup_bytes(struct bytes b)
{
    return b.len ? bytes_of(mem_copy(b.data, b.len), b.len) : (struct bytes){0};
}

static void free_bytes(struct bytes b)
{
    mem_free((void *)(uintptr_t)b.data);
}

/* ---- setup and teardown ---- */

void key_cache_init(struct key_cache *s, struct directory *directory)
{
    *s = (struct key_cache){.directory = directory, .floor = directory->index};
    s->all_sessions.index = directory->index;
    TAILQ_INIT(&s->gone);
    TAILQ_INIT(&s->used);
}

static void free_key(struct key_cache *s, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, k->exists ? &s->keys : &s->absent, k);
    if (!k->exists) {
        TAILQ_REMOVE(&s->gone, k, by_age);
        s->gone_n--;
    }
    free_bytes(k->name);
    free_bytes(k->info.value);
    mem_free(k);
}

static void free_session(struct key_cache *s, struct key_cache_session *t)
{
    TREE_REMOVE(key_cache_sessions, &s->sessions, t);
    arena_deinit(&t->mem);
    mem_free(t);
}

static void free_view(struct key_cache *s, struct key_cache_view *v)
{
    TREE_REMOVE(key_cache_views, &s->views, v);
    TAILQ_REMOVE(&s->used, v, by_use);
    s->views_n--;
    free_bytes(v->prefix);
    free_bytes(v->separator);
    mem_free(v);
}

void key_cache_deinit(struct key_cache *s)
{
    struct key_cache_key *k, *next_key;
    struct key_cache_session *t, *next_session;
    struct key_cache_view *v, *next_view;

    TREE_FOREACH_SAFE(k, key_cache_keys, &s->keys, next_key)
    free_key(s, k);
    TREE_FOREACH_SAFE(k, key_cache_keys, &s->absent, next_key)
    free_key(s, k);
    TREE_FOREACH_SAFE(t, key_cache_sessions, &s->sessions, next_session)
    free_session(s, t);
    TREE_FOREACH_SAFE(v, key_cache_views, &s->views, next_view)
    free_view(s, v);
}

/* ---- resources ---- */

static void wake_watchers(struct key_cache *s, struct resource *r)
{
    struct watcher *w;

    while ((w = LIST_FIRST(&r->watchers)) != NULL) {
        directory_unwatch(w);
        s->directory->host.woken(s->directory->host.arg, w);
    }
}

static void bump_index(struct key_cache *s, struct resource *r)
{
    r->index = ++s->directory->index;
    wake_watchers(s, r);
}

static struct key_cache_key *find_key(const struct key_cache *s, struct bytes name)
{
    struct key_cache_key key = {.name = name};
    struct key_cache *all = (struct key_cache *)(uintptr_t)s;
    struct key_cache_key *k = TREE_FIND(key_cache_keys, &all->keys, &key);

    return k ? k : TREE_FIND(key_cache_keys, &all->absent, &key);
}

/* Evicts the oldest unwatched absent keys beyond KEY_CACHE_GONE_MAX. */
static void evict_absent_keys(struct key_cache *s)
{
    struct key_cache_key *k, *next;

    for (k = TAILQ_FIRST(&s->gone); k && s->gone_n > KEY_CACHE_GONE_MAX; k = next) {
        next = TAILQ_NEXT(k, by_age);
        if (!LIST_EMPTY(&k->resource.watchers))
            continue;
        if (k->resource.index > s->floor)
            s->floor = k->resource.index;
        free_key(s, k);
    }
}

/* The new entry starts as absent. */
static struct key_cache_key *add_key(struct key_cache *s, struct bytes name)
{
    struct key_cache_key *k = mem_alloc(sizeof(*k));

    k->name = dup_bytes(name);
    k->resource.index = s->floor;
    TREE_INSERT(key_cache_keys, &s->absent, k);
    TAILQ_INSERT_TAIL(&s->gone, k, by_age);
    s->gone_n++;
    return k;
}

static void mark_present(struct key_cache *s, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, &s->absent, k);
    TAILQ_REMOVE(&s->gone, k, by_age);
    s->gone_n--;
    TREE_INSERT(key_cache_keys, &s->keys, k);
    k->exists = true;
}

static void mark_absent(struct key_cache *s, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, &s->keys, k);
    TREE_INSERT(key_cache_keys, &s->absent, k);
    TAILQ_INSERT_TAIL(&s->gone, k, by_age);
    s->gone_n++;
    k->exists = false;
}

struct resource *key_cache_key_resource(struct key_cache *s, struct bytes name)
{
    struct key_cache_key *k = find_key(s, name);

    if (!k) {
        evict_absent_keys(s);
        k = add_key(s, name);
    }
    return &k->resource;
}

static void evict_views(struct key_cache *s)
{
    struct key_cache_view *v, *next;

    for (v = TAILQ_FIRST(&s->used); v && s->views_n >= KEY_CACHE_VIEWS_MAX; v = next) {
        next = TAILQ_NEXT(v, by_use);
        if (LIST_EMPTY(&v->resource.watchers))
            free_view(s, v);
    }
}

struct resource *key_cache_view_resource(struct key_cache *s, enum key_cache_kind kind,
                                         struct bytes prefix, struct bytes separator)
{
    struct key_cache_view key = {.kind = kind, .prefix = prefix, .separator = separator};
    struct key_cache_view *v = TREE_FIND(key_cache_views, &s->views, &key);

    if (v) {
        TAILQ_REMOVE(&s->used, v, by_use);
    } else {
        evict_views(s);
        v = mem_alloc(sizeof(*v));
        v->kind = kind;
        v->prefix = dup_bytes(prefix);
        v->separator = dup_bytes(separator);
        v->resource.index = ++s->directory->index;
        TREE_INSERT(key_cache_views, &s->views, v);
        s->views_n++;
    }
    TAILQ_INSERT_TAIL(&s->used, v, by_use);
    return &v->resource;
}

/* ---- key changes ---- */

struct bytes key_cache_fold(struct bytes name, struct bytes prefix, struct bytes separator)
{
    for (size_t at = prefix.len; separator.len && at + separator.len <= name.len; at++) {
        struct bytes rest = bytes_of(name.data + at, name.len - at);

        if (bytes_starts(rest, separator))
            return bytes_of(name.data, at + separator.len);
    }
    return name;
}

/* Whether no other key produces the same entry in this listing. */
static bool is_sole_source(const struct key_cache *s, const struct key_cache_view *v,
                           struct bytes name)
{
    struct bytes folded = key_cache_fold(name, v->prefix, v->separator);
    const struct key_info *k;

    bool truncated =
        v->separator.len && folded.len >= v->prefix.len + v->separator.len &&
        bytes_equal(bytes_of(folded.data + folded.len - v->separator.len, v->separator.len),
                    v->separator);

    if (!truncated)
        return true; /* the key has its own entry */
    for (k = key_cache_first(s, folded); k; k = key_cache_next(s, k, folded)) {
        if (!bytes_equal(k->key, name))
            return false;
    }
    return true;
}

/* `names_changed` is set if the key was created or deleted. */
static void touch_views(struct key_cache *s, struct bytes name, bool names_changed)
{
    struct key_cache_view *v;

    TREE_FOREACH (v, key_cache_views, &s->views) {
        if (v->kind == KEY_CACHE_NODE || !bytes_starts(name, v->prefix))
            continue;
        if (v->kind == KEY_CACHE_TREE || (names_changed && is_sole_source(s, v, name)))
            bump_index(s, &v->resource);
    }
}

static bool same_key(const struct key_info *a, const struct key_info *b)
{
    return a->flags == b->flags && a->created == b->created && a->index == b->index &&
           a->locks == b->locks && ulid_equal(&a->session, &b->session) &&
           bytes_equal(a->value, b->value);
}

static void remove_key(struct key_cache *s, struct key_cache_key *k)
{
    if (!k->exists)
        return;
    mark_absent(s, k);
    free_bytes(k->info.value);
    k->info = (struct key_info){0};
    k->resource.alt_index = 0;
    bump_index(s, &k->resource);
    touch_views(s, k->name, /* names_changed= */ true);
}

struct key_info key_cache_client_info(const struct key_info *reported)
{
    struct key_info info = *reported;

    info.created = hlc_index(reported->created);
    info.index = hlc_index(reported->index);
    return info;
}

/* Uses the key's own index if that is above the resource's previous index. Otherwise clients could mistake it for a
 * state they know, so a new index is used. */
static void change_key(struct key_cache *s, struct key_cache_key *k, bool unknown)
{
    uint64_t previous = unknown ? 0 : k->resource.index;

    k->resource.index = ++s->directory->index;
    k->resource.alt_index = k->info.index;
    if (k->info.index > previous)
        k->resource.index = k->info.index;
    wake_watchers(s, &k->resource);
}

static void apply_key(struct key_cache *s, const struct told_key *update)
{
    struct key_cache_key *k = find_key(s, update->info.key);
    struct key_info info = key_cache_client_info(&update->info);
    bool unknown = !k;

    if (update->gone) {
        if (k)
            remove_key(s, k);
        return;
    }
    if (!k)
        k = add_key(s, update->info.key);
    k->seen_round = s->round;
    if (k->exists && same_key(&k->info, &info))
        return;
    bool created = !k->exists;

    if (created)
        mark_present(s, k);
    free_bytes(k->info.value);
    k->info = info;
    k->info.key = k->name;
    k->info.value = dup_bytes(info.value);
    directory_advance_index(s->directory, info.index);
    change_key(s, k, unknown);
    touch_views(s, k->name, created);
}

/* ---- sessions ---- */

static struct key_cache_session *find_session(const struct key_cache *s, const struct ulid *id)
{
    struct key_cache_session key = {.info = {.id = *id}};

    return TREE_FIND(key_cache_sessions, (struct key_cache_sessions *)(uintptr_t)&s->sessions,
                     &key);
}

static void touch_node(struct key_cache *s, const struct ulid *node)
{
    struct key_cache_view key = {.kind = KEY_CACHE_NODE, .prefix = ulid_bytes(node)};
    struct key_cache_view *v = TREE_FIND(key_cache_views, &s->views, &key);

    if (v)
        bump_index(s, &v->resource);
    bump_index(s, &s->all_sessions);
}

static void remove_session(struct key_cache *s, struct key_cache_session *t)
{
    struct ulid node = t->info.node;

    bump_index(s, &t->resource);
    free_session(s, t);
    touch_node(s, &node);
}

static void apply_session(struct key_cache *s, const struct told_session *update)
{
    struct key_cache_session *t = find_session(s, &update->id);

    if (update->gone) {
        if (t)
            remove_session(s, t);
        return;
    }
    if (t) { /* a session is immutable, except for the host responsible for it */
        t->seen_round = s->round;
        if (!ulid_equal(&t->info.node, &update->node)) {
            touch_node(s, &t->info.node);
            t->info.node = update->node;
            bump_index(s, &t->resource);
            touch_node(s, &update->node);
        }
        return;
    }
    t = mem_alloc(sizeof(*t));
    t->info = *update;
    t->info.session.name = arena_bytes(&t->mem, update->session.name);
    t->info.session.opened = hlc_index(update->session.opened);
    directory_advance_index(s->directory, t->info.session.opened);
    t->seen_round = s->round;
    TREE_INSERT(key_cache_sessions, &s->sessions, t);
    bump_index(s, &t->resource);
    touch_node(s, &update->node);
}

/* ---- applying effects ---- */

static void drop_unreported(struct key_cache *s)
{
    struct key_cache_key *k, *next_key;
    struct key_cache_session *t, *next_session;

    TREE_FOREACH_SAFE(k, key_cache_keys, &s->keys, next_key)
    {
        if (k->seen_round != s->round)
            remove_key(s, k);
    }
    TREE_FOREACH_SAFE(t, key_cache_sessions, &s->sessions, next_session)
    {
        if (t->seen_round != s->round)
            remove_session(s, t);
    }
}

void key_cache_apply(struct key_cache *s, const struct effect_keys *e)
{
    /* `anew` starts a full snapshot, and `whole` completes it. */
    if (e->anew)
        s->round++;
    for (uint32_t i = 0; i < e->keys_n; i++)
        apply_key(s, &e->keys[i]);
    for (uint32_t i = 0; i < e->sessions_n; i++)
        apply_session(s, &e->sessions[i]);
    if (e->whole) {
        drop_unreported(s);
        s->ready = true;
    }
    evict_absent_keys(s);
    s->number = e->number;
    wake_watchers(s, &s->progress);
}

/* ---- reading ---- */

static const struct key_info *info_of(const struct key_cache_key *k, struct bytes prefix)
{
    return k && bytes_starts(k->name, prefix) ? &k->info : NULL;
}

const struct key_info *key_cache_find(const struct key_cache *s, struct bytes name)
{
    const struct key_cache_key *k = find_key(s, name);

    return k && k->exists ? &k->info : NULL;
}

const struct key_info *key_cache_first(const struct key_cache *s, struct bytes prefix)
{
    struct key_cache_key key = {.name = prefix};

    return info_of(TREE_FROM(key_cache_keys, (struct key_cache_keys *)(uintptr_t)&s->keys, &key),
                   prefix);
}

const struct key_info *key_cache_next(const struct key_cache *s, const struct key_info *k,
                                      struct bytes prefix)
{
    return info_of(TREE_NEXT(key_cache_keys, /* tree= */ NULL, find_key(s, k->key)), prefix);
}

const struct told_session *key_cache_session(const struct key_cache *s, const struct ulid *id)
{
    const struct key_cache_session *t = find_session(s, id);

    return t ? &t->info : NULL;
}

const struct told_session *key_cache_first_session(const struct key_cache *s)
{
    const struct key_cache_session *t =
        TREE_FIRST(key_cache_sessions, (struct key_cache_sessions *)(uintptr_t)&s->sessions);

    return t ? &t->info : NULL;
}

const struct told_session *key_cache_next_session(const struct key_cache *s,
                                                  const struct told_session *t)
{
    const struct key_cache_session *next =
        TREE_NEXT(key_cache_sessions, /* tree= */ NULL, find_session(s, &t->id));

    return next ? &next->info : NULL;
}

/* An unknown session can only be watched through the list of all sessions. */
struct resource *key_cache_session_resource(struct key_cache *s, const struct ulid *id)
{
    struct key_cache_session *t = find_session(s, id);

    return t ? &t->resource : &s->all_sessions;
}
