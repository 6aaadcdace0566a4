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

void key_cache_init(struct key_cache *kc, struct directory *directory)
{
    *kc = (struct key_cache){.directory = directory, .floor = directory->index};
    kc->all_sessions.index = directory->index;
    TAILQ_INIT(&kc->gone);
    TAILQ_INIT(&kc->lru);
}

static void free_key(struct key_cache *kc, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, k->exists ? &kc->keys : &kc->absent, k);
    if (!k->exists) {
        TAILQ_REMOVE(&kc->gone, k, by_age);
        kc->gone_n--;
    }
    free_bytes(k->name);
    free_bytes(k->info.value);
    mem_free(k);
}

static void free_session(struct key_cache *kc, struct key_cache_session *sess)
{
    TREE_REMOVE(key_cache_sessions, &kc->sessions, sess);
    arena_deinit(&sess->mem);
    mem_free(sess);
}

static void free_view(struct key_cache *kc, struct key_cache_view *v)
{
    TREE_REMOVE(key_cache_views, &kc->views, v);
    TAILQ_REMOVE(&kc->lru, v, by_use);
    kc->views_n--;
    free_bytes(v->prefix);
    free_bytes(v->separator);
    mem_free(v);
}

void key_cache_deinit(struct key_cache *kc)
{
    struct key_cache_key *k, *next_key;
    struct key_cache_session *sess, *next_session;
    struct key_cache_view *v, *next_view;

    TREE_FOREACH_SAFE(k, key_cache_keys, &kc->keys, next_key)
    free_key(kc, k);
    TREE_FOREACH_SAFE(k, key_cache_keys, &kc->absent, next_key)
    free_key(kc, k);
    TREE_FOREACH_SAFE(sess, key_cache_sessions, &kc->sessions, next_session)
    free_session(kc, sess);
    TREE_FOREACH_SAFE(v, key_cache_views, &kc->views, next_view)
    free_view(kc, v);
}

/* ---- resources ---- */

static void wake_watchers(struct key_cache *kc, struct resource *r)
{
    struct watcher *w;

    while ((w = LIST_FIRST(&r->watchers)) != NULL) {
        directory_unwatch(w);
        kc->directory->host.woken(kc->directory->host.arg, w);
    }
}

static void bump_index(struct key_cache *kc, struct resource *r)
{
    r->index = ++kc->directory->index;
    wake_watchers(kc, r);
}

static struct key_cache_key *find_key(const struct key_cache *kc, struct bytes name)
{
    struct key_cache_key key = {.name = name};
    struct key_cache *all = (struct key_cache *)(uintptr_t)kc;
    struct key_cache_key *k = TREE_FIND(key_cache_keys, &all->keys, &key);

    return k ? k : TREE_FIND(key_cache_keys, &all->absent, &key);
}

/* Evicts the oldest unwatched absent keys beyond KEY_CACHE_GONE_MAX. */
static void evict_absent_keys(struct key_cache *kc)
{
    struct key_cache_key *k, *next;

    for (k = TAILQ_FIRST(&kc->gone); k && kc->gone_n > KEY_CACHE_GONE_MAX; k = next) {
        next = TAILQ_NEXT(k, by_age);
        if (!LIST_EMPTY(&k->resource.watchers))
            continue;
        if (k->resource.index > kc->floor)
            kc->floor = k->resource.index;
        free_key(kc, k);
    }
}

/* The new entry starts as absent. */
static struct key_cache_key *add_key(struct key_cache *kc, struct bytes name)
{
    struct key_cache_key *k = mem_alloc(sizeof(*k));

    k->name = dup_bytes(name);
    k->resource.index = kc->floor;
    TREE_INSERT(key_cache_keys, &kc->absent, k);
    TAILQ_INSERT_TAIL(&kc->gone, k, by_age);
    kc->gone_n++;
    return k;
}

static void mark_present(struct key_cache *kc, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, &kc->absent, k);
    TAILQ_REMOVE(&kc->gone, k, by_age);
    kc->gone_n--;
    TREE_INSERT(key_cache_keys, &kc->keys, k);
    k->exists = true;
}

static void mark_absent(struct key_cache *kc, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, &kc->keys, k);
    TREE_INSERT(key_cache_keys, &kc->absent, k);
    TAILQ_INSERT_TAIL(&kc->gone, k, by_age);
    kc->gone_n++;
    k->exists = false;
}

struct resource *key_cache_key_resource(struct key_cache *kc, struct bytes name)
{
    struct key_cache_key *k = find_key(kc, name);

    if (!k) {
        evict_absent_keys(kc);
        k = add_key(kc, name);
    }
    return &k->resource;
}

static void evict_views(struct key_cache *kc)
{
    struct key_cache_view *v, *next;

    for (v = TAILQ_FIRST(&kc->lru); v && kc->views_n >= KEY_CACHE_VIEWS_MAX; v = next) {
        next = TAILQ_NEXT(v, by_use);
        if (LIST_EMPTY(&v->resource.watchers))
            free_view(kc, v);
    }
}

struct resource *key_cache_view_resource(struct key_cache *kc, enum key_cache_kind kind,
                                         struct bytes prefix, struct bytes separator)
{
    struct key_cache_view key = {.kind = kind, .prefix = prefix, .separator = separator};
    struct key_cache_view *v = TREE_FIND(key_cache_views, &kc->views, &key);

    if (v) {
        TAILQ_REMOVE(&kc->lru, v, by_use);
    } else {
        evict_views(kc);
        v = mem_alloc(sizeof(*v));
        v->kind = kind;
        v->prefix = dup_bytes(prefix);
        v->separator = dup_bytes(separator);
        v->resource.index = ++kc->directory->index;
        TREE_INSERT(key_cache_views, &kc->views, v);
        kc->views_n++;
    }
    TAILQ_INSERT_TAIL(&kc->lru, v, by_use);
    return &v->resource;
}

/* ---- key changes ---- */

struct bytes key_cache_truncate_name(struct bytes name, struct bytes prefix, struct bytes separator)
{
    for (size_t at = prefix.len; separator.len && at + separator.len <= name.len; at++) {
        struct bytes rest = bytes_of(name.data + at, name.len - at);

        if (bytes_starts(rest, separator))
            return bytes_of(name.data, at + separator.len);
    }
    return name;
}

/* Whether no other key produces the same entry in this listing. */
static bool is_sole_source(const struct key_cache *kc, const struct key_cache_view *v,
                           struct bytes name)
{
    struct bytes folded = key_cache_truncate_name(name, v->prefix, v->separator);
    const struct key_info *k;

    bool truncated =
        v->separator.len && folded.len >= v->prefix.len + v->separator.len &&
        bytes_equal(bytes_of(folded.data + folded.len - v->separator.len, v->separator.len),
                    v->separator);

    if (!truncated)
        return true; /* the key has its own entry */
    for (k = key_cache_first(kc, folded); k; k = key_cache_next(kc, k, folded)) {
        if (!bytes_equal(k->key, name))
            return false;
    }
    return true;
}

/* `names_changed` is set if the key was created or deleted. */
static void touch_views(struct key_cache *kc, struct bytes name, bool names_changed)
{
    struct key_cache_view *v;

    TREE_FOREACH (v, key_cache_views, &kc->views) {
        if (v->kind == KEY_CACHE_NODE || !bytes_starts(name, v->prefix))
            continue;
        if (v->kind == KEY_CACHE_TREE || (names_changed && is_sole_source(kc, v, name)))
            bump_index(kc, &v->resource);
    }
}

static bool same_key(const struct key_info *a, const struct key_info *b)
{
    return a->flags == b->flags && a->created == b->created && a->index == b->index &&
           a->locks == b->locks && ulid_equal(&a->session, &b->session) &&
           bytes_equal(a->value, b->value);
}

static void remove_key(struct key_cache *kc, struct key_cache_key *k)
{
    if (!k->exists)
        return;
    mark_absent(kc, k);
    free_bytes(k->info.value);
    k->info = (struct key_info){0};
    k->resource.alt_index = 0;
    bump_index(kc, &k->resource);
    touch_views(kc, k->name, /* names_changed= */ true);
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
static void update_key_index(struct key_cache *kc, struct key_cache_key *k, bool unknown)
{
    uint64_t previous = unknown ? 0 : k->resource.index;

    k->resource.index = ++kc->directory->index;
    k->resource.alt_index = k->info.index;
    if (k->info.index > previous)
        k->resource.index = k->info.index;
    wake_watchers(kc, &k->resource);
}

static void apply_key(struct key_cache *kc, const struct key_update *update)
{
    struct key_cache_key *k = find_key(kc, update->info.key);
    struct key_info info = key_cache_client_info(&update->info);
    bool unknown = !k;

    if (update->gone) {
        if (k)
            remove_key(kc, k);
        return;
    }
    if (!k)
        k = add_key(kc, update->info.key);
    k->seen_round = kc->round;
    if (k->exists && same_key(&k->info, &info))
        return;
    bool created = !k->exists;

    if (created)
        mark_present(kc, k);
    free_bytes(k->info.value);
    k->info = info;
    k->info.key = k->name;
    k->info.value = dup_bytes(info.value);
    directory_advance_index(kc->directory, info.index);
    update_key_index(kc, k, unknown);
    touch_views(kc, k->name, created);
}

/* ---- sessions ---- */

static struct key_cache_session *find_session(const struct key_cache *kc, const struct ulid *id)
{
    struct key_cache_session key = {.info = {.id = *id}};

    return TREE_FIND(key_cache_sessions, (struct key_cache_sessions *)(uintptr_t)&kc->sessions,
                     &key);
}

static void touch_node(struct key_cache *kc, const struct ulid *node)
{
    struct key_cache_view key = {.kind = KEY_CACHE_NODE, .prefix = ulid_bytes(node)};
    struct key_cache_view *v = TREE_FIND(key_cache_views, &kc->views, &key);

    if (v)
        bump_index(kc, &v->resource);
    bump_index(kc, &kc->all_sessions);
}

static void remove_session(struct key_cache *kc, struct key_cache_session *sess)
{
    struct ulid node = sess->info.node;

    bump_index(kc, &sess->resource);
    free_session(kc, sess);
    touch_node(kc, &node);
}

static void apply_session(struct key_cache *kc, const struct session_update *update)
{
    struct key_cache_session *sess = find_session(kc, &update->id);

    if (update->gone) {
        if (sess)
            remove_session(kc, sess);
        return;
    }
    if (sess) { /* a session is immutable, except for the host responsible for it */
        sess->seen_round = kc->round;
        if (!ulid_equal(&sess->info.node, &update->node)) {
            touch_node(kc, &sess->info.node);
            sess->info.node = update->node;
            bump_index(kc, &sess->resource);
            touch_node(kc, &update->node);
        }
        return;
    }
    sess = mem_alloc(sizeof(*sess));
    sess->info = *update;
    sess->info.session.name = arena_bytes(&sess->mem, update->session.name);
    sess->info.session.opened = hlc_index(update->session.opened);
    directory_advance_index(kc->directory, sess->info.session.opened);
    sess->seen_round = kc->round;
    TREE_INSERT(key_cache_sessions, &kc->sessions, sess);
    bump_index(kc, &sess->resource);
    touch_node(kc, &update->node);
}

/* ---- applying effects ---- */

static void drop_unreported(struct key_cache *kc)
{
    struct key_cache_key *k, *next_key;
    struct key_cache_session *sess, *next_session;

    TREE_FOREACH_SAFE(k, key_cache_keys, &kc->keys, next_key)
    {
        if (k->seen_round != kc->round)
            remove_key(kc, k);
    }
    TREE_FOREACH_SAFE(sess, key_cache_sessions, &kc->sessions, next_session)
    {
        if (sess->seen_round != kc->round)
            remove_session(kc, sess);
    }
}

void key_cache_apply(struct key_cache *kc, const struct effect_keys *e)
{
    if (e->full_begin)
        kc->round++;
    for (uint32_t i = 0; i < e->keys_n; i++)
        apply_key(kc, &e->keys[i]);
    for (uint32_t i = 0; i < e->sessions_n; i++)
        apply_session(kc, &e->sessions[i]);
    if (e->full_end) {
        drop_unreported(kc);
        kc->ready = true;
    }
    evict_absent_keys(kc);
    kc->applied_seq = e->number;
    wake_watchers(kc, &kc->progress);
}

/* ---- reading ---- */

static const struct key_info *info_of(const struct key_cache_key *k, struct bytes prefix)
{
    return k && bytes_starts(k->name, prefix) ? &k->info : NULL;
}

const struct key_info *key_cache_find(const struct key_cache *kc, struct bytes name)
{
    const struct key_cache_key *k = find_key(kc, name);

    return k && k->exists ? &k->info : NULL;
}

const struct key_info *key_cache_first(const struct key_cache *kc, struct bytes prefix)
{
    struct key_cache_key key = {.name = prefix};

    return info_of(TREE_FROM(key_cache_keys, (struct key_cache_keys *)(uintptr_t)&kc->keys, &key),
                   prefix);
}

const struct key_info *key_cache_next(const struct key_cache *kc, const struct key_info *k,
                                      struct bytes prefix)
{
    return info_of(TREE_NEXT(key_cache_keys, /* tree= */ NULL, find_key(kc, k->key)), prefix);
}

const struct session_update *key_cache_find_session(const struct key_cache *kc,
                                                    const struct ulid *id)
{
    const struct key_cache_session *sess = find_session(kc, id);

    return sess ? &sess->info : NULL;
}

const struct session_update *key_cache_first_session(const struct key_cache *kc)
{
    const struct key_cache_session *sess =
        TREE_FIRST(key_cache_sessions, (struct key_cache_sessions *)(uintptr_t)&kc->sessions);

    return sess ? &sess->info : NULL;
}

const struct session_update *key_cache_next_session(const struct key_cache *kc,
                                                    const struct session_update *sess)
{
    const struct key_cache_session *next =
        TREE_NEXT(key_cache_sessions, /* tree= */ NULL, find_session(kc, &sess->id));

    return next ? &next->info : NULL;
}

/* An unknown session can only be watched through the list of all sessions. */
struct resource *key_cache_session_resource(struct key_cache *kc, const struct ulid *id)
{
    struct key_cache_session *sess = find_session(kc, id);

    return sess ? &sess->resource : &kc->all_sessions;
}
