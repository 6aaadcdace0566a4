#include "api/model/key_cache.h"

#include "lib/base/hlc.h"
#include "lib/base/mem.h"

struct key_cache_view {
    TREE_ENTRY(key_cache_view) by_question;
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
    return ulid_compare(&a->says.id, &b->says.id);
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
TREE_FUNCTIONS(key_cache_views, key_cache_view, by_question, compare_views)

static struct bytes own(struct bytes b)
{
    return b.len ? bytes_of(mem_copy(b.data, b.len), b.len) : (struct bytes){0};
}

static void disown(struct bytes b)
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
    TREE_REMOVE(key_cache_keys, k->there ? &s->keys : &s->lost, k);
    if (!k->there) {
        TAILQ_REMOVE(&s->gone, k, by_age);
        s->gone_n--;
    }
    disown(k->name);
    disown(k->info.value);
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
    disown(v->prefix);
    disown(v->separator);
    mem_free(v);
}

void key_cache_deinit(struct key_cache *s)
{
    struct key_cache_key *k, *next_key;
    struct key_cache_session *t, *next_session;
    struct key_cache_view *v, *next_view;

    TREE_FOREACH_SAFE(k, key_cache_keys, &s->keys, next_key)
    free_key(s, k);
    TREE_FOREACH_SAFE(k, key_cache_keys, &s->lost, next_key)
    free_key(s, k);
    TREE_FOREACH_SAFE(t, key_cache_sessions, &s->sessions, next_session)
    free_session(s, t);
    TREE_FOREACH_SAFE(v, key_cache_views, &s->views, next_view)
    free_view(s, v);
}

/* ---- resources ---- */

static void wake(struct key_cache *s, struct resource *r)
{
    struct watcher *w;

    while ((w = LIST_FIRST(&r->watchers)) != NULL) {
        directory_unwatch(w);
        s->directory->host.woken(s->directory->host.arg, w);
    }
}

static void change(struct key_cache *s, struct resource *r)
{
    r->index = ++s->directory->index;
    wake(s, r);
}

static struct key_cache_key *find(const struct key_cache *s, struct bytes name)
{
    struct key_cache_key key = {.name = name};
    struct key_cache *all = (struct key_cache *)(uintptr_t)s;
    struct key_cache_key *k = TREE_FIND(key_cache_keys, &all->keys, &key);

    return k ? k : TREE_FIND(key_cache_keys, &all->lost, &key);
}

/* Evicts the oldest unwatched absent keys beyond KEY_CACHE_GONE_MAX. */
static void forget_some(struct key_cache *s)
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

    k->name = own(name);
    k->resource.index = s->floor;
    TREE_INSERT(key_cache_keys, &s->lost, k);
    TAILQ_INSERT_TAIL(&s->gone, k, by_age);
    s->gone_n++;
    return k;
}

static void come(struct key_cache *s, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, &s->lost, k);
    TAILQ_REMOVE(&s->gone, k, by_age);
    s->gone_n--;
    TREE_INSERT(key_cache_keys, &s->keys, k);
    k->there = true;
}

static void go(struct key_cache *s, struct key_cache_key *k)
{
    TREE_REMOVE(key_cache_keys, &s->keys, k);
    TREE_INSERT(key_cache_keys, &s->lost, k);
    TAILQ_INSERT_TAIL(&s->gone, k, by_age);
    s->gone_n++;
    k->there = false;
}

struct resource *key_cache_key_resource(struct key_cache *s, struct bytes name)
{
    struct key_cache_key *k = find(s, name);

    if (!k) {
        forget_some(s);
        k = add_key(s, name);
    }
    return &k->resource;
}

static void forget_views(struct key_cache *s)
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
        forget_views(s);
        v = mem_alloc(sizeof(*v));
        v->kind = kind;
        v->prefix = own(prefix);
        v->separator = own(separator);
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
static bool shows_it_alone(const struct key_cache *s, const struct key_cache_view *v,
                           struct bytes name)
{
    struct bytes folded = key_cache_fold(name, v->prefix, v->separator);
    const struct key_info *k;

    bool cut = v->separator.len && folded.len >= v->prefix.len + v->separator.len &&
               bytes_equal(bytes_of(folded.data + folded.len - v->separator.len, v->separator.len),
                           v->separator);

    if (!cut)
        return true; /* the key has its own entry */
    for (k = key_cache_first(s, folded); k; k = key_cache_next(s, k, folded)) {
        if (!bytes_equal(k->key, name))
            return false;
    }
    return true;
}

/* `names_changed` is set if the key was created or deleted. */
static void touch_views(struct key_cache *s, struct bytes name, bool names)
{
    struct key_cache_view *v;

    TREE_FOREACH (v, key_cache_views, &s->views) {
        if (v->kind == KEY_CACHE_NODE || !bytes_starts(name, v->prefix))
            continue;
        if (v->kind == KEY_CACHE_TREE || (names && shows_it_alone(s, v, name)))
            change(s, &v->resource);
    }
}

static bool same_key(const struct key_info *a, const struct key_info *b)
{
    return a->flags == b->flags && a->created == b->created && a->index == b->index &&
           a->locks == b->locks && ulid_equal(&a->session, &b->session) &&
           bytes_equal(a->value, b->value);
}

static void lose_key(struct key_cache *s, struct key_cache_key *k)
{
    if (!k->there)
        return;
    go(s, k);
    disown(k->info.value);
    k->info = (struct key_info){0};
    k->resource.also = 0;
    change(s, &k->resource);
    touch_views(s, k->name, /* names= */ true);
}

struct key_info key_cache_key_shown(const struct key_info *told)
{
    struct key_info info = *told;

    info.created = hlc_index(told->created);
    info.index = hlc_index(told->index);
    return info;
}

/* Uses the key's own index if that is above the resource's previous index. Otherwise clients could mistake it for a
 * state they know, so a new index is used. */
static void change_key(struct key_cache *s, struct key_cache_key *k, bool unknown)
{
    uint64_t former = unknown ? 0 : k->resource.index;

    k->resource.index = ++s->directory->index;
    k->resource.also = k->info.index;
    if (k->info.index > former)
        k->resource.index = k->info.index;
    wake(s, &k->resource);
}

static void tell_key(struct key_cache *s, const struct told_key *said)
{
    struct key_cache_key *k = find(s, said->info.key);
    struct key_info info = key_cache_key_shown(&said->info);
    bool unknown = !k;

    if (said->gone) {
        if (k)
            lose_key(s, k);
        return;
    }
    if (!k)
        k = add_key(s, said->info.key);
    k->told = s->round;
    if (k->there && same_key(&k->info, &info))
        return;
    bool came = !k->there;

    if (came)
        come(s, k);
    disown(k->info.value);
    k->info = info;
    k->info.key = k->name;
    k->info.value = own(info.value);
    directory_pass(s->directory, info.index);
    change_key(s, k, unknown);
    touch_views(s, k->name, came);
}

/* ---- sessions ---- */

static struct key_cache_session *find_session(const struct key_cache *s, const struct ulid *id)
{
    struct key_cache_session key = {.says = {.id = *id}};

    return TREE_FIND(key_cache_sessions, (struct key_cache_sessions *)(uintptr_t)&s->sessions,
                     &key);
}

static void touch_node(struct key_cache *s, const struct ulid *node)
{
    struct key_cache_view key = {.kind = KEY_CACHE_NODE, .prefix = ulid_bytes(node)};
    struct key_cache_view *v = TREE_FIND(key_cache_views, &s->views, &key);

    if (v)
        change(s, &v->resource);
    change(s, &s->all_sessions);
}

static void lose_session(struct key_cache *s, struct key_cache_session *t)
{
    struct ulid node = t->says.node;

    change(s, &t->resource);
    free_session(s, t);
    touch_node(s, &node);
}

static void tell_session(struct key_cache *s, const struct told_session *said)
{
    struct key_cache_session *t = find_session(s, &said->id);

    if (said->gone) {
        if (t)
            lose_session(s, t);
        return;
    }
    if (t) { /* a session is immutable, except for the host responsible for it */
        t->told = s->round;
        if (!ulid_equal(&t->says.node, &said->node)) {
            touch_node(s, &t->says.node);
            t->says.node = said->node;
            change(s, &t->resource);
            touch_node(s, &said->node);
        }
        return;
    }
    t = mem_alloc(sizeof(*t));
    t->says = *said;
    t->says.session.name = arena_bytes(&t->mem, said->session.name);
    t->says.session.opened = hlc_index(said->session.opened);
    directory_pass(s->directory, t->says.session.opened);
    t->told = s->round;
    TREE_INSERT(key_cache_sessions, &s->sessions, t);
    change(s, &t->resource);
    touch_node(s, &said->node);
}

/* ---- applying effects ---- */

static void drop_untold(struct key_cache *s)
{
    struct key_cache_key *k, *next_key;
    struct key_cache_session *t, *next_session;

    TREE_FOREACH_SAFE(k, key_cache_keys, &s->keys, next_key)
    {
        if (k->told != s->round)
            lose_key(s, k);
    }
    TREE_FOREACH_SAFE(t, key_cache_sessions, &s->sessions, next_session)
    {
        if (t->told != s->round)
            lose_session(s, t);
    }
}

void key_cache_tell(struct key_cache *s, const struct effect_keys *e)
{
    if (e->anew)
        s->round++;
    for (uint32_t i = 0; i < e->keys_n; i++)
        tell_key(s, &e->keys[i]);
    for (uint32_t i = 0; i < e->sessions_n; i++)
        tell_session(s, &e->sessions[i]);
    if (e->whole) {
        drop_untold(s);
        s->ready = true;
    }
    forget_some(s);
    s->number = e->number;
    wake(s, &s->caught);
}

/* ---- reading ---- */

static const struct key_info *info_of(const struct key_cache_key *k, struct bytes prefix)
{
    return k && bytes_starts(k->name, prefix) ? &k->info : NULL;
}

const struct key_info *key_cache_find(const struct key_cache *s, struct bytes name)
{
    const struct key_cache_key *k = find(s, name);

    return k && k->there ? &k->info : NULL;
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
    return info_of(TREE_NEXT(key_cache_keys, /* tree= */ NULL, find(s, k->key)), prefix);
}

const struct told_session *key_cache_session(const struct key_cache *s, const struct ulid *id)
{
    const struct key_cache_session *t = find_session(s, id);

    return t ? &t->says : NULL;
}

const struct told_session *key_cache_first_session(const struct key_cache *s)
{
    const struct key_cache_session *t =
        TREE_FIRST(key_cache_sessions, (struct key_cache_sessions *)(uintptr_t)&s->sessions);

    return t ? &t->says : NULL;
}

const struct told_session *key_cache_next_session(const struct key_cache *s,
                                                  const struct told_session *t)
{
    const struct key_cache_session *next =
        TREE_NEXT(key_cache_sessions, /* tree= */ NULL, find_session(s, &t->id));

    return next ? &next->says : NULL;
}

/* An unknown session can only be watched through the list of all sessions. */
struct resource *key_cache_session_resource(struct key_cache *s, const struct ulid *id)
{
    struct key_cache_session *t = find_session(s, id);

    return t ? &t->resource : &s->all_sessions;
}
