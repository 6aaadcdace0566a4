#include "core/control/endpoints/registration.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/orphaned_registrations.h"
#include "core/control/endpoints/registration_order.h"
#include "core/state/content.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

struct registration_timer {
    TREE_ENTRY(registration_timer) by_time;
    kith_time at_us;
    struct registration *registration;
};

const struct ulid *registration_node(const struct registration *r)
{
    return (const struct ulid *)(const void *)content_key(r->content).data;
}

const struct ulid *registration_id(const struct registration *r)
{
    return registration_node(r) + 1;
}

struct bytes registration_service(const struct registration *r)
{
    return bytes_of(content_value(r->content).data + r->service_offset, r->service_len);
}

const struct registration_row *registration_read(const struct registration *r, struct arena *mem)
{
    struct registration_row *row = arena_alloc(mem, sizeof(*row));

    wire_decode_trusted(row, &registration_row_struct, content_value(r->content), mem);
    return row;
}

static int compare_timers(const struct registration_timer *a, const struct registration_timer *b)
{
    if (a->at_us != b->at_us)
        return a->at_us < b->at_us ? -1 : 1;
    return bytes_compare(content_key(a->registration->content),
                         content_key(b->registration->content));
}

TREE_FUNCTIONS(due_tree, registration_timer, by_time, compare_timers)

/* ---- the index ---- */

static kith_time deadline_of(const struct registration *r)
{
    return r->timer ? r->timer->at_us : KITH_NEVER;
}

static void free_registration(struct registration *r)
{
    struct content *c = r->content;

    mem_free(r->timer);
    content_free_extra(c, r, sizeof(*r));
    content_release(c);
}

static struct sorted_list_pos find_service_pos(const struct registrations *all,
                                               const struct registration *r)
{
    struct registration_search search = {.order = registration_order_of_hash(r->service_hash),
                                         .service = registration_service(r),
                                         .key = content_key(r->content)};

    return sorted_list_seek(&all->by_service, &registrations_by_service, &search);
}

static bool is_host_checks(const struct registration *r)
{
    return ulid_is_zero(registration_id(r));
}

/* Schedules the registration's service for publication, or its host if it has no service. */
static void republish_registration(struct endpoint_set *ep, const struct registration *r)
{
    if (r->service_len)
        lookup_changes_add_name(&ep->discovery.changes, registration_service(r));
    else
        lookup_changes_add_member(&ep->discovery.changes,
                                  is_host_checks(r) ? registration_node(r) : registration_id(r));
}

/* `pos` is the position from find_key(). */
static void index_add(struct registrations *all, struct registration *r, struct sorted_list_pos pos)
{
    all->host_checks_n += is_host_checks(r);
    sorted_list_insert(&all->by_node, &registrations_by_key, pos, r);
    sorted_list_insert(&all->by_service, &registrations_by_service, find_service_pos(all, r), r);
}

static void index_remove(struct registrations *all, struct registration *r,
                         struct sorted_list_pos pos, const struct ulid *self)
{
    sorted_list_remove(&all->by_node, &registrations_by_key, pos);
    sorted_list_remove(&all->by_service, &registrations_by_service, find_service_pos(all, r));
    if (r->timer)
        TREE_REMOVE(due_tree, &all->timers, r->timer);
    all->local_n -= ulid_equal(registration_node(r), self);
    all->host_checks_n -= is_host_checks(r);
    free_registration(r);
}

void registrations_deinit(struct registrations *r)
{
    for (uint32_t i = 0; i < r->by_node.n; i++) {
        for (uint32_t k = 0; k < r->by_node.chunks[i].n; k++)
            free_registration(r->by_node.chunks[i].items[k]);
    }
    sorted_list_deinit(&r->by_node);
    sorted_list_deinit(&r->by_service);
    *r = (struct registrations){0};
}

/* The key is node and id. */
static struct registration *find_key(const struct endpoint_set *ep, struct bytes key,
                                     struct sorted_list_pos *ret_pos)
{
    const struct sorted_list *all = &ep->registrations.by_node;
    struct registration_search search = {.order = registration_order_of_key(key), .key = key};

    *ret_pos = sorted_list_seek(all, &registrations_by_key, &search);
    struct registration *r = sorted_list_at(all, *ret_pos);

    return r && bytes_equal(content_key(r->content), key) ? r : NULL;
}

struct registration *registrations_find(const struct endpoint_set *ep, const struct context *c,
                                        const struct ulid *id)
{
    struct ulid key[2] = {c->self, *id};
    struct sorted_list_pos pos;

    return find_key(ep, bytes_of(key, sizeof(key)), &pos);
}

/* Returns NULL if the row is malformed. */
static struct registration *
new_registration(const struct row *row, struct registration_row *ret_decoded, struct arena *mem)
{
    struct ulid node, id;

    if (!instance_key_parse(row->key, &node, &id))
        return NULL;
    wire_decode_trusted(ret_decoded, &registration_row_struct, row->value, mem);
    const struct bytes service = ret_decoded->service;
    size_t at = service.len ? (size_t)(service.data - row->value.data) : 0;

    if (at > UINT16_MAX) /* Possible only if large unknown fields precede the name. */
        return NULL;
    struct content *c = content_reference(content_of(row));
    struct registration *r = content_alloc_extra(c, sizeof(*r));

    r->content = c;
    r->service_offset = (uint16_t)at;
    r->service_len = (uint8_t)ret_decoded->service.len;
    r->service_hash = registration_hash(ret_decoded->service) & INT32_MAX;
    r->ports_n = (uint8_t)ret_decoded->ports_n;
    r->has_check_list = ret_decoded->checks_n > 0;
    return r;
}

bool registration_awaits_reaping(const struct registration_row *row)
{
    return row->keep_on_expiry && row->health == ENDPOINT_HEALTH_CRITICAL;
}

static bool is_awaiting_reaping(const struct registration *r)
{
    struct arena mem = {0};
    bool awaits_reaping = registration_awaits_reaping(registration_read(r, &mem));

    arena_deinit(&mem);
    return awaits_reaping;
}

static void set_deadline(struct endpoint_set *ep, struct context *c, struct registration *r,
                         kith_time at_us)
{
    struct due_tree *tree = &ep->registrations.timers;

    if (r->timer)
        TREE_REMOVE(due_tree, tree, r->timer);
    if (at_us == KITH_NEVER) {
        mem_free(r->timer);
        r->timer = NULL;
        return;
    }
    if (!r->timer)
        r->timer = mem_alloc(sizeof(*r->timer));
    r->timer->at_us = at_us;
    r->timer->registration = r;
    TREE_INSERT(due_tree, tree, r->timer);
    c->deadline_us = kith_time_min(c->deadline_us, at_us);
}

static void restart_timer(struct endpoint_set *ep, struct context *c, const struct turn *t,
                          struct registration *r, const struct registration_row *decoded)
{
    uint32_t timeout_ms =
        registration_awaits_reaping(decoded) ? decoded->deregister_after_ms : decoded->ttl_ms;

    set_deadline(ep, c, r, timeout_ms ? t->now_us + timeout_ms * KITH_MS : KITH_NEVER);
}

void registrations_renew(struct endpoint_set *ep, struct context *c, const struct turn *t,
                         struct registration *r)
{
    struct arena mem = {0};

    restart_timer(ep, c, t, r, registration_read(r, &mem));
    arena_deinit(&mem);
}

/* Starts the timer of a local registration. If it was and still is critical, it keeps its reap deadline. */
static void track_local(struct endpoint_set *ep, struct context *c, const struct turn *t,
                        struct registration *r, const struct registration_row *decoded,
                        const kith_time *reap_us)
{
    ep->registrations.local_n++;
    if (reap_us && registration_awaits_reaping(decoded))
        set_deadline(ep, c, r, *reap_us);
    else
        restart_timer(ep, c, t, r, decoded);
}

static bool is_on_this_host(const struct context *c, const struct registration *r)
{
    return ulid_equal(registration_node(r), &c->self);
}

static void update_check_timers(struct endpoint_set *ep, struct context *c, const struct turn *t,
                                const struct ulid *id, const struct registration_row *old_row,
                                const struct registration_row *new_row)
{
    check_ttl_update(ep, c, t, id, old_row, new_row);
    checkrun_update(ep, c, t, id, old_row, new_row);
}

/* Updates the timers of a local registration's check list. */
static void update_checks(struct endpoint_set *ep, struct context *c, const struct turn *t,
                          const struct registration *old, const struct registration *r)
{
    struct arena mem = {0};

    if (old && is_on_this_host(c, old) && old->has_check_list)
        update_check_timers(ep, c, t, registration_id(old), registration_read(old, &mem),
                            r ? registration_read(r, &mem) : NULL);
    else if (r && is_on_this_host(c, r) && r->has_check_list)
        update_check_timers(ep, c, t, registration_id(r), NULL, registration_read(r, &mem));
    arena_deinit(&mem);
}

static enum endpoint_health health_of(const struct registration *r)
{
    struct arena mem = {0};
    enum endpoint_health health = r ? registration_read(r, &mem)->health : ENDPOINT_HEALTH_PASSING;

    arena_deinit(&mem);
    return health;
}

/* A change of a host's health affects all its endpoints. `old` and `r` may be NULL. */
static void republish_host(struct endpoint_set *ep, struct context *c, const struct ulid *node,
                           const struct registration *old, const struct registration *r)
{
    const struct content *n;

    if (health_of(old) == health_of(r))
        return;
    NAMES_FOREACH(n, &c->catalog)
    lookup_changes_add_name(&ep->discovery.changes, content_key(n));
    registrations_republish_node(ep, c, node);
}

/* Removes the previous version of a registration, at `pos`. Returns its deadline. */
static kith_time remove_old(struct endpoint_set *ep, struct context *c, struct registration *old,
                            struct sorted_list_pos pos, bool *ret_awaits_reaping)
{
    kith_time due_us = deadline_of(old);

    *ret_awaits_reaping = is_on_this_host(c, old) && is_awaiting_reaping(old);
    republish_registration(ep, old);
    index_remove(&ep->registrations, old, pos, &c->self);
    return due_us;
}

void registrations_on_row(struct endpoint_set *ep, struct context *c, const struct turn *t,
                          const struct row *row)
{
    struct arena mem = {0};
    struct registration_row decoded;
    struct sorted_list_pos pos;
    struct registration *r, *old = find_key(ep, row->key, &pos);
    bool awaits_reaping = false;

    if (old && !(row->flags & ROW_TOMBSTONE) && old->content->digest.hash == row->hash)
        return;
    r = row->flags & ROW_TOMBSTONE ? NULL : new_registration(row, &decoded, &mem);
    update_checks(ep, c, t, old, r);
    if ((old && is_host_checks(old)) || (r && is_host_checks(r)))
        republish_host(ep, c, registration_node(old ? old : r), old, r);
    kith_time due_us = old ? remove_old(ep, c, old, pos, &awaits_reaping) : KITH_NEVER;

    if (r && old)
        (void)find_key(ep, row->key, &pos); /* The removal may have invalidated `pos`. */
    if (r) {
        index_add(&ep->registrations, r, pos);
        republish_registration(ep, r);
    }
    if (r && is_on_this_host(c, r))
        track_local(ep, c, t, r, &decoded, awaits_reaping ? &due_us : NULL);
    checkrun_mark_aliases_dirty(ep, c);
    arena_deinit(&mem);
}

/* Returns the node's first registration at or after `pos`, or NULL. The list is ordered by only 32 bits of the node
 * id, so entries of other nodes may lie in between. */
static const struct registration *next_of_node(const struct endpoint_set *ep,
                                               const struct ulid *node, struct sorted_list_pos pos)
{
    const struct sorted_list *all = &ep->registrations.by_node;
    uint64_t order = registration_order_of_key(ulid_bytes(node)) >> 32;
    const struct registration *r;

    while ((r = sorted_list_at(all, pos)) != NULL &&
           registration_order_of_key(content_key(r->content)) >> 32 == order &&
           !ulid_equal(registration_node(r), node))
        pos = sorted_list_next(all, pos);
    return r && ulid_equal(registration_node(r), node) ? r : NULL;
}

const struct registration *registrations_first_on_node(const struct endpoint_set *ep,
                                                       const struct ulid *node)
{
    struct registration_search first = {.order = registration_order_of_key(ulid_bytes(node)),
                                        .key = ulid_bytes(node)};

    return next_of_node(
        ep, node, sorted_list_seek(&ep->registrations.by_node, &registrations_by_key, &first));
}

const struct registration *registrations_next_on_node(const struct endpoint_set *ep,
                                                      const struct registration *r)
{
    const struct sorted_list *all = &ep->registrations.by_node;
    struct bytes key = content_key(r->content);
    struct registration_search search = {.order = registration_order_of_key(key), .key = key};

    return next_of_node(
        ep, registration_node(r),
        sorted_list_next(all, sorted_list_seek(all, &registrations_by_key, &search)));
}

void registrations_republish_node(struct endpoint_set *ep, struct context *c,
                                  const struct ulid *node)
{
    const struct registration *r = registrations_first_on_node(ep, node);

    for (; r; r = registrations_next_on_node(ep, r))
        republish_registration(ep, r);
    checkrun_mark_aliases_dirty(ep, c);
}

void registrations_republish_all(struct endpoint_set *ep)
{
    const struct sorted_list *all = &ep->registrations.by_service;
    const struct registration *r;

    for (struct sorted_list_pos pos = {0}; (r = sorted_list_at(all, pos)) != NULL;
         pos = sorted_list_next(all, pos))
        republish_registration(ep, r);
}

struct registrations_walk registrations_of_service(const struct endpoint_set *ep,
                                                   const struct context *c, struct bytes service)
{
    struct registration_search search = {
        .order = registration_order_of_hash(registration_hash(service)), .service = service};
    struct registrations_walk walk = {.ep = ep, .c = c, .service = service};

    walk.next = sorted_list_seek(&ep->registrations.by_service, &registrations_by_service, &search);
    return walk;
}

const struct registration *registrations_next(struct registrations_walk *walk)
{
    const struct sorted_list *all = &walk->ep->registrations.by_service;
    const struct registration *r;

    while ((r = sorted_list_at(all, walk->next)) != NULL &&
           bytes_equal(registration_service(r), walk->service)) {
        walk->next = sorted_list_next(all, walk->next);
        if (node_is_alive(&walk->c->catalog, registration_node(r)) ||
            node_is_restarting(&walk->c->catalog, registration_node(r)) ||
            orphaned_is_reachable(walk->c, r, walk->just_lost))
            return r;
    }
    return NULL;
}

bool registrations_has_any(const struct endpoint_set *ep, const struct context *c,
                           struct bytes service)
{
    struct registrations_walk walk = registrations_of_service(ep, c, service);

    /* Registrations without a service are hosts. */
    return service.len && registrations_next(&walk);
}

/* ---- hosts ---- */

static const struct registration *find_host(const struct endpoint_set *ep, const struct ulid *node)
{
    struct ulid key[2] = {*node};
    struct sorted_list_pos pos;

    return ep->registrations.host_checks_n ? find_key(ep, bytes_of(key, sizeof(key)), &pos) : NULL;
}

const struct registration_row *registrations_host_checks(const struct endpoint_set *ep,
                                                         const struct ulid *node, struct arena *mem)
{
    const struct registration *r = find_host(ep, node);

    return r ? registration_read(r, mem) : NULL;
}

enum endpoint_health registrations_host_health(const struct endpoint_set *ep,
                                               const struct ulid *node)
{
    return health_of(find_host(ep, node));
}

const struct registration_row *registrations_external_host(const struct endpoint_set *ep,
                                                           const struct context *c,
                                                           const struct ulid *id, struct arena *mem)
{
    struct registrations_walk walk = registrations_of_service(ep, c, (struct bytes){0});
    const struct registration *r = registrations_next(&walk);

    while (r && !ulid_equal(registration_id(r), id))
        r = registrations_next(&walk);
    return r ? registration_read(r, mem) : NULL;
}

struct bytes registration_meta(const struct registration_row *row, const char *name)
{
    for (uint32_t i = 0; i < row->meta_n; i++) {
        if (bytes_equal_str(row->meta[i].key, name))
            return row->meta[i].value;
    }
    return (struct bytes){0};
}

bool registration_is_external(const struct registration_row *row)
{
    return registration_meta(row, LOOKUP_META_HOST).len > 0;
}

/* ---- expiry ---- */

/* Deletes a registration whose timer expired, or marks it critical. */
static void expire_registration(struct endpoint_set *ep, struct context *c, struct turn *t,
                                struct registration *r)
{
    struct arena mem = {0};
    struct registration_row row = *registration_read(r, &mem);
    struct ulid id = *registration_id(r);
    bool reaped = registration_awaits_reaping(&row);

    journal_add(t->journal, t->wall_us / KITH_MS, "registration-lapsed", row.service,
                BYTES_FMT " was %s %u ms", BYTES_ARG(row.name),
                reaped ? "critical for" : "not renewed within",
                reaped ? row.deregister_after_ms : row.ttl_ms);
    row.health = ENDPOINT_HEALTH_CRITICAL;
    row.output = bytes_str("TTL expired");
    if (!row.keep_on_expiry || reaped)
        (void)registrations_delete(ep, c, t, &id);
    else if (registrations_rewrite(ep, c, t, r, &row) != 0)
        registrations_renew(ep, c, t, r); /* The clock is ahead: retry after another TTL. */
    arena_deinit(&mem);
}

kith_time registrations_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t)
{
    struct registration_timer *timer;

    while ((timer = TREE_FIRST(due_tree, &ep->registrations.timers)) != NULL &&
           timer->at_us <= t->now_us)
        expire_registration(ep, c, t, timer->registration);
    return timer ? timer->at_us : KITH_NEVER;
}

/* ---- changes of this host's registrations ---- */

struct buf registrations_key(const struct context *c, const struct ulid *id)
{
    struct buf key = {0};

    instance_key_put(&key, &c->self, id);
    return key;
}

int registrations_delete(struct endpoint_set *ep, struct context *c, struct turn *t,
                         const struct ulid *id)
{
    struct buf key = registrations_key(c, id);
    struct row tombstone = {
        .table = TABLE_ID_REGISTRATION, .key = buf_bytes(&key), .flags = ROW_TOMBSTONE};
    int result = state_delete(t->state, TABLE_ID_REGISTRATION, buf_bytes(&key), /* major= */ 0);

    if (result == 0)
        registrations_on_row(ep, c, t, &tombstone);
    buf_deinit(&key);
    return result;
}

int registrations_rewrite(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct registration *r, const struct registration_row *row)
{
    struct buf key = registrations_key(c, registration_id(r)), value = {0};

    registration_row_encode(&value, row);
    int result = state_put(t->state, TABLE_ID_REGISTRATION, buf_bytes(&key), buf_bytes(&value),
                           /* major= */ 0, /* expires_ms= */ 0);

    if (result == 0)
        registrations_on_row(ep, c, t, state_get(t->state, TABLE_ID_REGISTRATION, buf_bytes(&key)));
    buf_deinit(&key);
    buf_deinit(&value);
    return result;
}
