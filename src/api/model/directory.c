#include "api/model/directory.h"

#include "core/flags/flag_words.h"
#include "core/wire/effect.h"
#include "core/wire/shown.h"
#include "daemon/store/lookup_map.h"
#include "lib/base/mem.h"

#include <string.h>

struct dir_view {
    struct dir_service service;
    struct arena mem;
};

static inline int compare_names(const struct dir_name *a, const struct dir_name *b)
{
    return bytes_compare(a->name, b->name);
}

static inline int compare_members(const struct dir_member *a, const struct dir_member *b)
{
    return ulid_compare(&a->info.id, &b->info.id);
}

/* Unknown names share an index, so the name breaks ties. */
static inline int compare_changes(const struct dir_name *a, const struct dir_name *b)
{
    if (a->resource.index != b->resource.index)
        return a->resource.index < b->resource.index ? -1 : 1;
    return compare_names(a, b);
}

TREE_FUNCTIONS(dir_names, dir_name, by_name, compare_names)
TREE_FUNCTIONS(dir_changes, dir_name, by_index, compare_changes)
TREE_FUNCTIONS(dir_members, dir_member, by_id, compare_members)

static inline struct dir_name *directory_find_name(const struct directory *d, struct bytes name)
{
    struct dir_name key = {.name = name};

    return TREE_FIND(dir_names, (struct dir_names *)(uintptr_t)&d->names, &key);
}

static inline struct dir_member *directory_find_member(const struct directory *d,
                                                       const struct ulid *id)
{
    struct dir_member key = {.info = {.id = *id}};

    return TREE_FIND(dir_members, (struct dir_members *)(uintptr_t)&d->members, &key);
}

/* `id` is fingerprint_host_id() of the external host's name. */
static inline struct dir_member *directory_find_host(const struct directory *d,
                                                     const struct ulid *id)
{
    struct dir_member key = {.info = {.id = *id}};

    return TREE_FIND(dir_members, (struct dir_members *)(uintptr_t)&d->external_hosts, &key);
}

/* ---- comparing members ---- */

static bool same_pairs(const struct pair *a, uint32_t a_n, const struct pair *b, uint32_t b_n)
{
    bool same = a_n == b_n;

    for (uint32_t i = 0; same && i < a_n; i++)
        same = bytes_equal(a[i].key, b[i].key) && bytes_equal(a[i].value, b[i].value);
    return same;
}

/* Compares the fields that appear in responses about services. */
static bool member_same_details(const struct lookup_member *a, const struct lookup_member *b)
{
    return bytes_equal(a->name, b->name) && bytes_equal(a->host, b->host) &&
           same_pairs(a->tags, a->tags_n, b->tags, b->tags_n);
}

static bool same_check(const struct endpoint_check *a, const struct endpoint_check *b)
{
    return a->health == b->health && a->ttl_ms == b->ttl_ms && bytes_equal(a->id, b->id) &&
           bytes_equal(a->name, b->name) && bytes_equal(a->notes, b->notes) &&
           bytes_equal(a->output, b->output);
}

static bool member_same_checks(const struct lookup_member *a, const struct lookup_member *b)
{
    bool same = a->checks_n == b->checks_n;

    for (uint32_t i = 0; same && i < a->checks_n; i++)
        same = same_check(&a->checks[i], &b->checks[i]);
    return same;
}

/* ---- setup and teardown ---- */

void directory_init(struct directory *d, uint64_t start, const struct directory_host *host)
{
    *d = (struct directory){.index = start, .floor = start, .host = *host};
    d->view = mem_alloc(sizeof(*d->view));
    d->service_list.index = d->nodes.index = d->all_checks.index = d->any.index = start;
    for (unsigned i = 0; i < FINGERPRINT_HEALTHS; i++)
        d->checks[i].index = start;
    TAILQ_INIT(&d->gone);
}

static void free_name(struct directory *d, struct dir_name *n)
{
    TREE_REMOVE(dir_names, &d->names, n);
    TREE_REMOVE(dir_changes, &d->changes, n);
    if (!n->fingerprint) {
        TAILQ_REMOVE(&d->gone, n, by_age);
        d->gone_n--;
    }
    fingerprint_free(n->fingerprint);
    mem_free(n);
}

static void free_member(struct dir_members *all, struct dir_member *m)
{
    TREE_REMOVE(dir_members, all, m);
    arena_deinit(&m->mem);
    mem_free(m);
}

void directory_deinit(struct directory *d)
{
    struct dir_name *n, *next_name;
    struct dir_member *m, *next_member;

    TREE_FOREACH_SAFE(n, dir_names, &d->names, next_name)
    free_name(d, n);
    TREE_FOREACH_SAFE(m, dir_members, &d->members, next_member)
    free_member(&d->members, m);
    TREE_FOREACH_SAFE(m, dir_members, &d->external_hosts, next_member)
    free_member(&d->external_hosts, m);
    if (d->view)
        arena_deinit(&d->view->mem);
    mem_free(d->view);
}

/* ---- waiting ---- */

void directory_watch(struct resource *r, struct watcher *w)
{
    directory_unwatch(w);
    w->watched = r;
    LIST_INSERT_HEAD(&r->watchers, w, link);
}

void directory_unwatch(struct watcher *w)
{
    if (!w->watched)
        return;
    LIST_REMOVE(w, link);
    w->watched = NULL;
}

void directory_wake(struct directory *d, struct resource *r)
{
    struct watcher *w;

    while ((w = LIST_FIRST(&r->watchers)) != NULL) {
        directory_unwatch(w);
        d->host.woken(d->host.arg, w);
    }
}

void directory_advance_index(struct directory *d, uint64_t index)
{
    d->index = index > d->index ? index : d->index;
}

static struct dir_name *name_of(struct resource *r)
{
    return r->is_service ? (struct dir_name *)((char *)r - offsetof(struct dir_name, resource))
                         : NULL;
}

void directory_bump_index(struct directory *d, struct resource *r)
{
    struct dir_name *n = name_of(r);

    if (n)
        TREE_REMOVE(dir_changes, &d->changes, n);
    r->changed = false;
    r->index = ++d->index;
    if (n)
        TREE_INSERT(dir_changes, &d->changes, n);
    directory_wake(d, r);
    if (!n && r != &d->nodes)
        return;
    d->any.index = d->index;
    directory_wake(d, &d->any);
}

static void mark_changed(struct directory *d, struct resource *r)
{
    if (d->rebuilding)
        r->changed = true;
    else
        directory_bump_index(d, r);
}

/* ---- services ---- */

/* Evicts the oldest unwatched absent names beyond DIRECTORY_GONE_MAX. */
static void evict_absent_names(struct directory *d)
{
    struct dir_name *n, *next;

    for (n = TAILQ_FIRST(&d->gone); n && d->gone_n > DIRECTORY_GONE_MAX; n = next) {
        next = TAILQ_NEXT(n, by_age);
        if (!LIST_EMPTY(&n->resource.watchers) || n->resource.changed)
            continue;
        if (n->resource.index > d->floor)
            d->floor = n->resource.index;
        free_name(d, n);
    }
}

/* Adds an entry for an absent service. The name is stored after the struct. */
static struct dir_name *add_absent_name(struct directory *d, struct bytes name)
{
    struct dir_name *n = mem_alloc(sizeof(*n) + name.len);

    if (name.len)
        memcpy(n + 1, name.data, name.len);
    n->name = bytes_of(n + 1, name.len);
    n->resource.index = d->floor;
    n->resource.is_service = true;
    TREE_INSERT(dir_names, &d->names, n);
    TREE_INSERT(dir_changes, &d->changes, n);
    TAILQ_INSERT_TAIL(&d->gone, n, by_age);
    d->gone_n++;
    return n;
}

struct resource *directory_resource(struct directory *d, struct bytes name)
{
    struct dir_name *n = directory_find_name(d, name);

    if (!n) {
        evict_absent_names(d);
        n = add_absent_name(d, name);
    }
    return &n->resource;
}

/* A node's resource includes its endpoints. */
static void touch_node(void *arg, const struct ulid *node)
{
    struct directory *d = arg;
    struct dir_member *m = directory_find_member(d, node);

    if (!m)
        m = directory_find_host(d, node);

    if (m)
        mark_changed(d, &m->resource);
}

/* Marks the check lists of the given health states as changed. */
static void mark_checks_changed(struct directory *d, const bool states[FINGERPRINT_HEALTHS])
{
    bool any = false;

    for (unsigned i = 0; i < FINGERPRINT_HEALTHS; i++) {
        if (states[i])
            mark_changed(d, &d->checks[i]);
        any = any || states[i];
    }
    if (any)
        mark_changed(d, &d->all_checks);
}

/* Responses about checks include their service's index. `a` and `b` may be NULL. */
static void mark_service_checks(struct directory *d, const struct fingerprint *a,
                                const struct fingerprint *b)
{
    bool states[FINGERPRINT_HEALTHS];

    for (unsigned i = 0; i < FINGERPRINT_HEALTHS; i++)
        states[i] = (a && a->has_check[i]) || (b && b->has_check[i]);
    mark_checks_changed(d, states);
}

static void count_healths(struct directory *d, const struct fingerprint *fp, bool add)
{
    for (unsigned i = 0; fp && i < FINGERPRINT_HEALTHS; i++)
        d->health_counts[i] += add ? fp->healths[i] : UINT64_MAX - fp->healths[i] + 1;
}

/* Takes ownership of `fp`, which is NULL if the service was removed. */
static void set_fingerprint(struct directory *d, struct dir_name *n, struct fingerprint *fp)
{
    if (!n->fingerprint && fp) {
        TAILQ_REMOVE(&d->gone, n, by_age);
        d->gone_n--;
        d->present_n++;
    } else if (n->fingerprint && !fp) {
        TAILQ_INSERT_TAIL(&d->gone, n, by_age);
        d->gone_n++;
        d->present_n--;
    }
    count_healths(d, n->fingerprint, /* add= */ false);
    count_healths(d, fp, /* add= */ true);
    fingerprint_free(n->fingerprint);
    n->fingerprint = fp;
}

static void remove_service(struct directory *d, struct dir_name *n)
{
    if (!n->fingerprint)
        return;
    fingerprint_compare(n->fingerprint, NULL, touch_node, d);
    mark_service_checks(d, n->fingerprint, NULL);
    set_fingerprint(d, n, NULL);
    mark_changed(d, &n->resource);
    mark_changed(d, &d->service_list);
}

static struct fingerprint *make_fingerprint(const struct lookup_service *update)
{
    struct arena scratch = {0};
    struct lookup_service all = fingerprint_normalize(update, &scratch);
    struct fingerprint *fp = fingerprint_new(&all);

    arena_deinit(&scratch);
    return fp;
}

static void apply_service(struct directory *d, const struct lookup_service *update)
{
    struct dir_name *n = directory_find_name(d, update->name);

    if (update->gone) {
        if (n)
            remove_service(d, n);
        return;
    }
    if (!n)
        n = add_absent_name(d, update->name);
    struct fingerprint *fp = make_fingerprint(update), *previous = n->fingerprint;
    bool same = previous && fingerprint_equal(previous, fp);
    bool same_listed = previous && bytes_equal(previous->list_entry, fp->list_entry);

    if (!same) {
        fingerprint_compare(previous, fp, touch_node, d);
        mark_service_checks(d, previous, fp);
    }
    set_fingerprint(d, n, fp);
    n->seen_round = d->round;
    if (!same)
        mark_changed(d, &n->resource);
    if (!same_listed)
        mark_changed(d, &d->service_list);
}

/* ---- members ---- */

/* Responses about services include their hosts' details. */
static void touch_services_on(struct directory *d, const struct ulid *node)
{
    struct dir_name *n;

    TREE_FOREACH (n, dir_names, &d->names) {
        if (!n->fingerprint || !fingerprint_has_node(n->fingerprint, node))
            continue;
        mark_changed(d, &n->resource);
        mark_service_checks(d, n->fingerprint, NULL);
    }
}

/* Marks the health states of a node's checks. A node that has left has none. */
static void add_states(bool states[FINGERPRINT_HEALTHS], const struct lookup_member *m)
{
    if (m->state == MEMBER_STATE_LEFT || m->state == MEMBER_STATE_UNKNOWN)
        return;
    bool serves = member_state_is_serving(m->state, m->restarting);

    states[serves ? ENDPOINT_HEALTH_PASSING : ENDPOINT_HEALTH_CRITICAL] = true;
    for (uint32_t i = 0; i < m->checks_n; i++) {
        if (m->checks[i].health < FINGERPRINT_HEALTHS)
            states[m->checks[i].health] = true;
    }
}

/* Wakes the watchers before the member is freed. Their repeated query will not find it. */
static void remove_member(struct directory *d, struct dir_member *m)
{
    bool states[FINGERPRINT_HEALTHS] = {false};

    add_states(states, &m->info);
    mark_checks_changed(d, states);
    directory_bump_index(d, &m->resource);
    free_member(&d->members, m);
    mark_changed(d, &d->nodes);
}

static void remove_external_host(struct directory *d, struct dir_member *m)
{
    directory_bump_index(d, &m->resource);
    free_member(&d->external_hosts, m);
    mark_changed(d, &d->nodes);
}

/* A linear search, since external hosts are few. */
static struct dir_member *find_by_reported_id(const struct directory *d, const struct ulid *id)
{
    struct dir_member *m;

    TREE_FOREACH (m, dir_members, (struct dir_members *)(uintptr_t)&d->external_hosts) {
        if (ulid_equal(&m->reported_id, id))
            return m;
    }
    return NULL;
}

static void apply_external_host(struct directory *d, const struct lookup_member *update)
{
    struct ulid id = fingerprint_host_id(update->name);
    struct dir_member *m = directory_find_host(d, &id);
    bool same = m && member_same_details(&m->info, update);

    if (!m) {
        m = mem_alloc(sizeof(*m));
        m->info.id = id;
        TREE_INSERT(dir_members, &d->external_hosts, m);
    }
    m->seen_round = d->round;
    if (same)
        return;
    arena_deinit(&m->mem);
    m->mem = (struct arena){0};
    m->info = lookup_member_copy(&m->mem, update);
    m->info.id = id;
    m->reported_id = update->id;
    mark_changed(d, &m->resource);
    mark_changed(d, &d->nodes);
    touch_services_on(d, &id);
}

static void apply_member(struct directory *d, const struct lookup_member *update)
{
    struct dir_member *m = directory_find_member(d, &update->id);
    struct arena mem = {0};

    if (update->state == MEMBER_STATE_UNKNOWN) {
        struct dir_member *host = m ? NULL : find_by_reported_id(d, &update->id);

        if (m)
            remove_member(d, m);
        if (host)
            remove_external_host(d, host);
        return;
    }
    struct lookup_member info = lookup_member_copy(&mem, update);
    bool known = m != NULL;
    bool same = known && member_same_details(&m->info, &info);
    bool same_checks = known && member_same_checks(&m->info, &info);
    bool same_state = same && m->info.state == info.state &&
                      m->info.restarting == info.restarting &&
                      m->info.incarnation == info.incarnation;

    bool states[FINGERPRINT_HEALTHS] = {false};

    add_states(states, update);
    if (known)
        add_states(states, &m->info);
    if (!m) {
        m = mem_alloc(sizeof(*m));
        m->info.id = update->id;
        TREE_INSERT(dir_members, &d->members, m);
    }
    arena_deinit(&m->mem);
    m->mem = mem;
    m->info = info;
    m->seen_round = d->round;
    if (!same_state || !same_checks) {
        mark_changed(d, &m->own);
        mark_changed(d, &m->resource);
        mark_checks_changed(d, states);
    }
    if (!same_state)
        mark_changed(d, &d->nodes);
    if (!same || !same_checks)
        touch_services_on(d, &info.id);
}

/* ---- full rebuilds ---- */

/* Removes everything that this round did not report. */
static void drop_unreported(struct directory *d)
{
    struct dir_name *n, *next_name;
    struct dir_member *m, *next_member;

    TREE_FOREACH_SAFE(n, dir_names, &d->names, next_name)
    {
        if (n->fingerprint && n->seen_round != d->round)
            remove_service(d, n);
    }
    TREE_FOREACH_SAFE(m, dir_members, &d->members, next_member)
    {
        if (m->seen_round != d->round)
            remove_member(d, m);
    }
    TREE_FOREACH_SAFE(m, dir_members, &d->external_hosts, next_member)
    {
        if (m->seen_round != d->round)
            remove_external_host(d, m);
    }
}

static void flush_change(struct directory *d, struct resource *r)
{
    if (r->changed)
        directory_bump_index(d, r);
}

/* Readers now have the new file, so the deferred changes take effect. */
static void finish_rebuild(struct directory *d)
{
    struct dir_name *n;
    struct dir_member *m;

    d->rebuilding = false;
    d->ready = true;
    TREE_FOREACH (n, dir_names, &d->names)
        flush_change(d, &n->resource);
    TREE_FOREACH (m, dir_members, &d->members) {
        flush_change(d, &m->own);
        flush_change(d, &m->resource);
    }
    TREE_FOREACH (m, dir_members, &d->external_hosts)
        flush_change(d, &m->resource);
    flush_change(d, &d->service_list);
    flush_change(d, &d->nodes);
    for (unsigned i = 0; i < FINGERPRINT_HEALTHS; i++)
        flush_change(d, &d->checks[i]);
    flush_change(d, &d->all_checks);
}

void directory_apply(struct directory *d, const struct effect_lookup *e)
{
    if (e->full_begin) {
        d->round++;
        d->rebuilding = true;
    }
    for (uint32_t i = 0; i < e->members_n; i++)
        (e->members[i].external ? apply_external_host : apply_member)(d, &e->members[i]);
    for (uint32_t i = 0; i < e->services_n; i++)
        if (!bytes_equal_str(e->services[i].name_space, LOOKUP_QUERIES) &&
            !bytes_equal_str(e->services[i].name_space, FLAG_SPACE))
            apply_service(d, &e->services[i]);
    if (e->full_end) {
        drop_unreported(d);
        finish_rebuild(d);
    }
    evict_absent_names(d);
    if (e->number > d->applied_seq) {
        d->applied_seq = e->number;
        directory_wake(d, &d->progress);
    }
}

/* ---- queries ---- */

bool directory_permits(struct directory *d, enum access_permission permission,
                       enum object_kind kind, struct bytes name)
{
    if (!d->who ||
        authority_allows(d->who, permission, authority_object(kind, name), /* why= */ NULL))
        return true;
    d->filtered = true;
    return false;
}

bool directory_permits_node(struct directory *d, struct bytes name)
{
    return directory_permits(d, ACCESS_PERMISSION_SEE, OBJECT_KIND_NODE, name);
}

/* @NAME denotes a remote cluster rather than a service, and is never hidden. */
static bool is_hidden(struct directory *d, struct bytes name)
{
    return d->who && !(name.len && name.data[0] == '@') &&
           !directory_permits(d, ACCESS_PERMISSION_SEE, OBJECT_KIND_SERVICE, name);
}

/* Returns NULL if the service is hidden or unreadable, or was removed by an update that has not arrived yet. */
static const struct dir_service *read_service(struct directory *d, struct dir_name *n)
{
    struct dir_view *v = d->view;
    struct lookup_service info;

    if (is_hidden(d, n->name))
        return NULL;
    arena_reset(&v->mem);
    int problem = d->host.read(d->host.arg, n->name, &v->mem, &info);

    d->read_failed = d->read_failed || (problem && problem != LOOKUP_NO_ROW);
    if (problem)
        return NULL;
    v->service = (struct dir_service){.name = n->name,
                                      .index = n->resource.index,
                                      .info = fingerprint_normalize(&info, &v->mem),
                                      .directory = d,
                                      .entry = n};
    return &v->service;
}

/* Reads the first readable service at or after `n`. If `node` is not NULL, the service must have endpoints there. */
static const struct dir_service *read_first_from(struct directory *d, struct dir_name *n,
                                                 const struct ulid *node)
{
    const struct dir_service *s = NULL;

    for (; n && !s; n = TREE_NEXT(dir_names, &d->names, n)) {
        if (n->fingerprint && (!node || fingerprint_has_node(n->fingerprint, node)))
            s = read_service(d, n);
    }
    return s;
}

const struct dir_service *directory_read_service(struct directory *d, struct bytes name)
{
    struct dir_name *n = directory_find_name(d, name);

    return n && n->fingerprint ? read_service(d, n) : NULL;
}

static struct dir_name *find_name_after(const struct directory *d, struct bytes name)
{
    struct dir_name key = {.name = name};
    struct dir_name *n = TREE_FROM(dir_names, (struct dir_names *)(uintptr_t)&d->names, &key);

    while (n && (!n->fingerprint || bytes_equal(n->name, name)))
        n = TREE_NEXT(dir_names, &d->names, n);
    return n;
}

const struct dir_service *directory_service_after(struct directory *d, struct bytes name,
                                                  const struct ulid *node)
{
    return read_first_from(d, find_name_after(d, name), node);
}

const struct dir_service *directory_first(struct directory *d)
{
    return directory_first_on(d, NULL);
}

const struct dir_service *directory_next(const struct dir_service *s)
{
    return directory_next_on(s, NULL);
}

const struct dir_service *directory_first_on(struct directory *d, const struct ulid *node)
{
    return read_first_from(d, TREE_FIRST(dir_names, &d->names), node);
}

const struct dir_service *directory_next_on(const struct dir_service *s, const struct ulid *node)
{
    return read_first_from(s->directory, TREE_NEXT(dir_names, &s->directory->names, s->entry),
                           node);
}

static const struct dir_name *skip_absent(struct dir_name *n)
{
    while (n && !n->fingerprint)
        n = TREE_NEXT(dir_names, /* tree= */ NULL, n);
    return n;
}

const struct dir_name *directory_name_after(const struct directory *d, struct bytes name)
{
    return find_name_after(d, name);
}

const struct dir_name *directory_changed_after(const struct directory *d, uint64_t index)
{
    struct dir_name key = {.resource = {.index = index + 1}};

    return TREE_FROM(dir_changes, (struct dir_changes *)(uintptr_t)&d->changes, &key);
}

const struct dir_name *directory_first_name(const struct directory *d)
{
    return skip_absent(TREE_FIRST(dir_names, (struct dir_names *)(uintptr_t)&d->names));
}

const struct dir_name *directory_next_name(const struct dir_name *n)
{
    return skip_absent(TREE_NEXT(dir_names, /* tree= */ NULL, (struct dir_name *)(uintptr_t)n));
}

const struct dir_member *directory_member(const struct directory *d, const struct ulid *id)
{
    return directory_find_member(d, id);
}

struct dir_member *directory_member_by_name(const struct directory *d, struct bytes name)
{
    struct dir_member *m;

    TREE_FOREACH (m, dir_members, (struct dir_members *)(uintptr_t)&d->members) {
        if (bytes_equal(m->info.name, name))
            return m;
    }
    return NULL;
}

struct dir_member *directory_external_host(const struct directory *d, struct bytes name)
{
    struct ulid id = fingerprint_host_id(name);

    return directory_member_by_name(d, name) ? NULL : directory_find_host(d, &id);
}

const struct dir_member *directory_first_external(const struct directory *d)
{
    return TREE_FIRST(dir_members, (struct dir_members *)(uintptr_t)&d->external_hosts);
}

const struct dir_member *directory_first_member(const struct directory *d)
{
    return TREE_FIRST(dir_members, (struct dir_members *)(uintptr_t)&d->members);
}

const struct dir_member *directory_next_member(const struct dir_member *m)
{
    return TREE_NEXT(dir_members, /* tree= */ NULL, (struct dir_member *)(uintptr_t)m);
}
