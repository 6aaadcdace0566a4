#include "core/control/catalog/catalog.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/service_names.h"
#include "core/control/catalog/spec_cache.h"
#include "core/control/catalog/transition.h"
#include "core/control/catalog/versions.h"
#include "core/state/content.h"
#include "core/state/state.h"
#include "core/wire/gen/release.h"
#include "core/wire/gen/service.h"
#include "core/wire/handlers.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

/* ---- the rows of one service ---- */

/* The rows of a service, as far as they exist and can be decoded. A service of a standby realm (realm_rows.h) is
 * treated as stopped. */
struct service_rows {
    struct row service, spec, count;
    struct service_row decoded_service;
    struct count_row decoded_count;
    const struct service_spec *decoded_spec; /* in the caller's arena */
    struct ulid effective_version;
    bool has_service, undecodable, has_count, has_verdict, replicated;
};

static void service_rows_read(const struct state *state, const struct ulid *id, struct arena *mem,
                              struct service_rows *ret)
{
    struct wire_error err;

    *ret = (struct service_rows){0};
    bool exists = state_get_into(state, TABLE_ID_SERVICE, ulid_bytes(id), &ret->service);

    ret->has_service =
        exists && !service_row_decode(&ret->decoded_service, ret->service.value, mem, &err);
    ret->undecodable = exists && !ret->has_service;
    ret->has_count = state_get_into(state, TABLE_ID_COUNT, ulid_bytes(id), &ret->count) &&
                     !count_row_decode(&ret->decoded_count, ret->count.value, mem, &err);
    if (!ret->has_service) {
        ret->decoded_service = (struct service_row){0};
        return;
    }
    struct version_row verdict;
    struct realm realm;
    bool in_realm = realm_rows_find_service(state, ret->decoded_service.name, &realm, mem);

    ret->replicated = in_realm && realm.row.interval_ms;
    if (in_realm && ret->decoded_service.desired == DESIRED_RUNNING &&
        realm_is_standby_service(state, ret->decoded_service.name, &realm, mem))
        ret->decoded_service.desired = DESIRED_STOPPED;
    ret->effective_version = version_in_effect(state, id, &ret->decoded_service.spec);
    ret->has_verdict = version_read_verdict(state, id, &ret->effective_version, &verdict, mem);
    struct ulid key[2] = {*id, ret->effective_version};

    if (state_get_into(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &ret->spec))
        ret->decoded_spec = spec_cache_decode(content_of(&ret->spec), mem);
}

/* ---- instance counts ---- */

/* Returns whether another instance of the same slot is running, according to its row. */
static bool has_running_sibling(const struct instance *i)
{
    const struct sorted_list *all = &i->service->instances;
    struct slot slot = instance_slot(i);
    struct sorted_list_pos at = instances_seek_slot(all, &slot);
    const struct instance *other;

    while ((other = sorted_list_at(all, at)) != NULL && instance_is_in_slot(other, &slot)) {
        if (other != i && other->state == INSTANCE_STATE_RUNNING)
            return true;
        at = sorted_list_next(all, at);
    }
    return false;
}

/* Updates the service's instance counts, and marks the slot as due. Call after adding the instance, or before
 * removing it. */
static void update_instance_counts(const struct instance *i, bool present)
{
    struct service *s = i->service;
    struct slot slot = instance_slot(i);
    uint32_t stable = (i->state == INSTANCE_STATE_RUNNING && !i->warming_up) || i->succeeded;
    uint32_t surplus = i->state == INSTANCE_STATE_RUNNING && has_running_sibling(i);

    s->stable_count = present ? s->stable_count + stable : s->stable_count - stable;
    s->surplus_count = present ? s->surplus_count + surplus : s->surplus_count - surplus;
    slots_due_on_instance(s->due_slots, &slot);
}

/* ---- the catalog ---- */

void catalog_init(struct catalog *c, const struct members *members, const struct lost_hosts *lost,
                  struct lookup_changes *lookups)
{
    *c = (struct catalog){.members = members,
                          .lost_hosts = lost,
                          .graph = graph_new(),
                          .spec_cache = spec_cache_new(),
                          .lookup_changes = lookups};
}

void catalog_trim_cache(struct catalog *c)
{
    spec_cache_trim(c->spec_cache);
}

const struct service_spec *target_spec(const struct catalog *c, const struct service *s)
{
    return s->contents[1] ? spec_cache_get(c->spec_cache, s->contents[1]) : NULL;
}

const struct service_spec *startable_spec(const struct catalog *c, const struct service *s)
{
    return s->transition ? spec_cache_get(c->spec_cache, s->transition->startable.content)
                         : target_spec(c, s);
}

const struct service_spec *serving_spec(const struct catalog *c, const struct service *s)
{
    return s->transition ? spec_cache_get(c->spec_cache, s->transition->serving.content)
                         : target_spec(c, s);
}

/* ---- services that changed ---- */

static int compare_ids(const void *element, const void *key)
{
    const struct service *s = element;

    return ulid_compare(&s->id, key);
}

static const struct sorted_list_ops by_id = {.compare = compare_ids};

void catalog_mark_dirty(struct catalog *c, struct service *s)
{
    if (s->dirty)
        return;
    s->dirty = true;
    sorted_list_insert(&c->dirty_services, &by_id,
                       sorted_list_seek(&c->dirty_services, &by_id, &s->id), s);
}

/* Like catalog_mark_dirty(), and marks all slots as due. */
static void mark_all_slots_dirty(struct catalog *c, struct service *s)
{
    slots_due_mark_all(s->due_slots, /* immediately= */ true);
    catalog_mark_dirty(c, s);
}

static void clear_dirty(struct catalog *c, struct service *s)
{
    s->dirty = false;
    sorted_list_remove(&c->dirty_services, &by_id,
                       sorted_list_seek(&c->dirty_services, &by_id, &s->id));
}

static struct service *find_next(const struct sorted_list *queue, const struct ulid *after)
{
    struct sorted_list_pos pos = sorted_list_seek(queue, &by_id, after);
    struct service *s = sorted_list_at(queue, pos);

    return s && ulid_equal(&s->id, after) ? sorted_list_at(queue, sorted_list_next(queue, pos)) : s;
}

struct service *catalog_pop_dirty(struct catalog *c, const struct ulid *after)
{
    struct service *s = find_next(&c->dirty_services, after);

    if (s)
        clear_dirty(c, s);
    return s;
}

/* ---- services in transition ---- */

static void queue_advance(struct catalog *c, struct service *s)
{
    if (!s->unsettled || s->advance_due)
        return;
    struct sorted_list_pos pos = sorted_list_seek(&c->advance_queue, &by_id, &s->id);

    s->advance_due = true;
    if (sorted_list_at(&c->advance_queue, pos) != s)
        sorted_list_insert(&c->advance_queue, &by_id, pos, s);
}

struct service *catalog_next_to_advance(const struct catalog *c, const struct ulid *after)
{
    return find_next(&c->advance_queue, after);
}

void catalog_dequeue_advance(struct catalog *c, const struct service *s)
{
    struct sorted_list_pos pos = sorted_list_seek(&c->advance_queue, &by_id, &s->id);

    if (sorted_list_at(&c->advance_queue, pos) == s)
        sorted_list_remove(&c->advance_queue, &by_id, pos);
}

static void free_transition(struct catalog *c, struct service *s)
{
    if (!s->transition)
        return;
    spec_cache_evict(c->spec_cache, s->transition->startable.content);
    spec_cache_evict(c->spec_cache, s->transition->serving.content);
    content_release(s->transition->startable.content);
    content_release(s->transition->serving.content);
    mem_free(s->transition);
    s->transition = NULL;
}

/* ---- creation, lookup and updates ---- */

/* Returns whether the slot is on this host or is moving to it. */
static bool is_local_placement(const struct catalog *c, const struct placement *p)
{
    return ulid_equal(&p->row.node, &c->self) || ulid_equal(&p->row.move_to, &c->self);
}

/* Returns whether the instance is on this host, or its slot is placed on or moving to this host. */
static bool is_local_slot(const struct catalog *c, const struct instance *i)
{
    struct placement key = {.service = i->service->id, .slot = instance_slot(i)};

    return ulid_equal(instance_node(i), &c->self) ||
           TREE_FIND(own_placement_tree,
                     (struct own_placement_tree *)(uintptr_t)&c->local_placements, &key);
}

/* Removes the placement from the catalog and frees it. */
static void placement_drop(struct catalog *c, struct service *s, struct placement *p)
{
    TREE_REMOVE(placement_tree, &s->placements, p);
    if (is_local_placement(c, p))
        TREE_REMOVE(own_placement_tree, &c->local_placements, p);
    placement_free(p);
}

static void unindex_instance(struct catalog *c, const struct instance *i)
{
    struct sorted_list_pos pos;
    const struct instance *found =
        instances_find(&c->instances, instance_node(i), instance_id(i), &pos);

    assert(found == i);
    (void)found;
    sorted_list_remove(&c->instances, &instances_by_hash, pos);
}

static void service_free(struct catalog *c, struct service *s)
{
    struct placement *p, *p_next;
    struct instance *i;

    TREE_FOREACH_SAFE(p, placement_tree, &s->placements, p_next)
    placement_drop(c, s, p);
    INSTANCES_FOREACH (i, &s->instances) {
        unindex_instance(c, i);
        instance_free(i);
    }
    sorted_list_deinit(&s->instances);
    sorted_list_remove(&c->services, &by_id, sorted_list_seek(&c->services, &by_id, &s->id));
    ulid_index_remove(&c->by_id, &s->id);
    assert(!s->has_row || c->with_row_n > 0);
    assert(!s->autoscaled || c->autoscaled_n > 0);
    assert(!s->has_backup || c->with_backup_n > 0);
    assert(!s->has_copies || c->with_copies_n > 0);
    c->with_row_n -= s->has_row;
    c->autoscaled_n -= s->autoscaled;
    c->with_backup_n -= s->has_backup;
    c->with_copies_n -= s->has_copies;
    c->gateway_users_n -= s->uses_gateway;
    if (s->dirty)
        clear_dirty(c, s);
    catalog_dequeue_advance(c, s);
    free_transition(c, s);
    name_refs_clear(c, s);
    spec_cache_evict(c->spec_cache, s->contents[1]);
    content_release(s->contents[0]);
    content_release(s->contents[1]);
    slots_due_free(s->due_slots);
    mem_free(s->name_refs);
    mem_free(s);
}

void catalog_deinit(struct catalog *c)
{
    struct service *s;

    while ((s = sorted_list_at(&c->services, (struct sorted_list_pos){0})) != NULL)
        service_free(c, s);
    ingress_claims_free(c->ingress);
    sorted_list_deinit(&c->services);
    ulid_index_deinit(&c->by_id);
    service_names_deinit(&c->names);
    service_names_deinit(&c->renamed);
    sorted_list_deinit(&c->dirty_services);
    sorted_list_deinit(&c->advance_queue);
    sorted_list_deinit(&c->instances);
    leases_deinit(&c->leases);
    arena_deinit(&c->bus_users.mem);
    arena_deinit(&c->scratch);
    spec_cache_free(c->spec_cache);
    graph_free(c->graph);
}

struct service *catalog_get(const struct catalog *c, const struct ulid *id)
{
    return (struct service *)(uintptr_t)ulid_index_find(&c->by_id, id);
}

struct placement *catalog_placement(const struct service *s, const struct slot *slot)
{
    struct placement key = {.slot = *slot};

    return TREE_FIND(placement_tree, (struct placement_tree *)(uintptr_t)&s->placements, &key);
}

struct instance *catalog_instance(const struct catalog *c, const struct ulid *node,
                                  const struct ulid *id)
{
    struct sorted_list_pos pos;

    return instances_find(&c->instances, node, id, &pos);
}

struct instance *catalog_instance_of(const struct catalog *c, const struct row *row)
{
    struct ulid node, id;

    return instance_key_parse(row->key, &node, &id) ? catalog_instance(c, &node, &id) : NULL;
}

struct instance *catalog_placed_instance(const struct catalog *c, const struct placement *p)
{
    return catalog_instance(c, &p->row.node, &p->row.instance);
}

/* Other rows may refer to a service before its own row arrives. */
static struct service *find_or_add_service(struct catalog *c, const struct ulid *id)
{
    struct service *s = catalog_get(c, id);

    if (s)
        return s;
    s = mem_alloc(sizeof(*s));
    s->id = *id;
    sorted_list_insert(&c->services, &by_id, sorted_list_seek(&c->services, &by_id, id), s);
    ulid_index_add(&c->by_id, &s->id);
    return s;
}

static void drop_if_empty(struct catalog *c, struct service *s)
{
    if (!s->has_row && TREE_EMPTY(&s->placements) && s->instances.count == 0)
        service_free(c, s);
}

/* Queues the service's current and previous names for a lookup update. Whatever changes its endpoints may also change
 * its serving version. */
static void queue_lookup_update(struct catalog *c, struct service *s)
{
    uint64_t round = c->lookup_changes ? c->lookup_changes->round + 1 : 0;

    queue_advance(c, s);
    if (!s->has_row || (s->lookup_round && s->lookup_round == round))
        return;
    struct bytes previous = {0};

    lookup_changes_add_name(c->lookup_changes, s->row.name);
    while (service_names_next(c, &s->id, &previous))
        lookup_changes_add_name(c->lookup_changes, previous);
    s->lookup_round = round;
}

/* Call when a name refers to a different service, or to none. */
static void on_name_owner_changed(struct catalog *c, struct bytes name)
{
    for (const struct name_ref *m = name_refs_first(c, name); m; m = name_refs_next(m)) {
        name_refs_update_edges(c, m->service);
        ingress_claims_republish(c, m->service);
        mark_all_slots_dirty(c, m->service);
    }
}

static void apply_name_row(struct catalog *c, const struct row *row)
{
    c->placement_version++;
    service_names_apply_row(c, row);
    lookup_changes_add_name(c->lookup_changes, row->key);
    on_name_owner_changed(c, row->key);
}

static void replace_content_ref(struct content **ref, struct content *c)
{
    struct content *previous = *ref;

    *ref = c ? content_reference(c) : NULL;
    content_release(previous);
}

static bool declares_functions(const struct service_spec *spec)
{
    return spec && (spec->functions_n || spec->handlers_n);
}

/* Updates the flags and claims that follow from the service's versions. `target` may be NULL. */
static void index_versions(struct catalog *c, struct service *s, const struct service_spec *target)
{
    const struct service_spec *startable = s->transition ? startable_spec(c, s) : target;
    const struct service_spec *serving = s->transition ? serving_spec(c, s) : target;

    c->autoscaled_n -= s->autoscaled;
    c->with_backup_n -= s->has_backup;
    c->with_copies_n -= s->has_copies;
    s->autoscaled = startable && startable->scale.max;
    s->has_backup = serving && serving->backup;
    s->has_copies =
        (target && (target->copies || s->replicated)) || (startable && startable->copies);
    c->autoscaled_n += s->autoscaled;
    c->with_backup_n += s->has_backup;
    c->with_copies_n += s->has_copies;
    c->gateway_users_n -= s->uses_gateway;
    s->uses_gateway = handlers_need_gateway(target) || handlers_need_gateway(serving);
    s->has_functions = declares_functions(target) || declares_functions(serving);
    c->gateway_users_n += s->uses_gateway;
    if ((target && target->network.mode == NETWORK_MODE_PRIVATE) ||
        (serving && serving->network.mode == NETWORK_MODE_PRIVATE))
        s->uses_network = c->uses_networks = true;
    ingress_claims_set(c, s, s->row.desired == DESIRED_REMOVED ? NULL : serving);
}

static bool transitions_equal(const struct transition *a, const struct transition *b)
{
    if (!a || !b)
        return a == b;
    return a->startable.content == b->startable.content &&
           a->serving.content == b->serving.content && a->held == b->held &&
           a->is_new == b->is_new && a->count.count == b->count.count &&
           a->count.every_host == b->count.every_host;
}

bool catalog_set_transition(struct catalog *c, struct service *s, const struct transition *next)
{
    if (transitions_equal(s->transition, next))
        return false;
    free_transition(c, s);
    if (next) {
        s->transition = mem_copy(next, sizeof(*next));
        (void)content_reference(next->startable.content);
        (void)content_reference(next->serving.content);
    }
    c->placement_version++;
    index_versions(c, s, target_spec(c, s));
    mark_all_slots_dirty(c, s);
    queue_lookup_update(c, s);
    return true;
}

/* Updates the service from its own rows. */
static void apply_service_rows(struct catalog *c, struct service *s,
                               const struct service_rows *rows)
{
    const struct service_spec *spec = rows->decoded_spec;

    if (!spec || !ulid_equal(&s->row.spec, &rows->effective_version))
        free_transition(c, s);
    s->unsettled |= spec && (s->instances.count || spec->depends_on_n || spec->stack.name.len);
    s->has_count = rows->has_count;
    c->with_row_n += (uint32_t)rows->has_service - (uint32_t)s->has_row;
    s->has_row = rows->has_service;
    s->undecodable = rows->undecodable;
    s->row = rows->decoded_service;
    s->row.spec = rows->effective_version;
    s->has_verdict = rows->has_verdict;
    s->is_job = spec && spec->job.kind != JOB_KIND_NONE;
    s->replicated = rows->replicated;
    s->lookup_round = 0; /* its name may have changed */
    s->spec_count =
        spec ? (struct service_count){spec->count, spec->every_host} : (struct service_count){0};
    /* A service can outlive its count row, if one side of a partition removed it and the other changed it. */
    s->count = s->has_count ? (struct service_count){rows->decoded_count.count,
                                                     rows->decoded_count.every_host}
                            : s->spec_count;
    spec_cache_evict(c->spec_cache, s->contents[1]);
    replace_content_ref(&s->contents[0], s->has_row ? content_of(&rows->service) : NULL);
    replace_content_ref(&s->contents[1], spec ? content_of(&rows->spec) : NULL);
    if (s->has_row)
        name_refs_build(s, spec);
    index_versions(c, s, spec);
}

/* Reads the service's own rows from the state again. */
static void reload_service(struct catalog *c, const struct state *state, const struct ulid *id)
{
    struct service *s = find_or_add_service(c, id);
    struct service_rows rows;

    c->placement_version++;
    queue_lookup_update(c, s);
    name_refs_clear(c, s);
    arena_reset(&c->scratch);
    service_rows_read(state, id, &c->scratch, &rows);
    apply_service_rows(c, s, &rows);
    name_refs_index(c, s);
    name_refs_update_edges(c, s);
    mark_all_slots_dirty(c, s);
    queue_lookup_update(c, s);
    drop_if_empty(c, s);
}

static void apply_placement_row(struct catalog *c, const struct row *row, kith_time now_us)
{
    struct placement *p = NULL, *old;
    struct ulid id;
    struct slot slot;

    if (!placement_key_parse(row->key, &id, &slot))
        return;
    struct service *s = find_or_add_service(c, &id);

    old = catalog_placement(s, &slot);
    if (old && old->hash == row->hash)
        return;
    if (!(row->flags & ROW_TOMBSTONE))
        p = placement_new(row);
    c->last_row_local = (old && is_local_placement(c, old)) || (p && is_local_placement(c, p));
    c->placement_version += !old || !p || !ulid_equal(&old->row.node, &p->row.node);
    if (old)
        placement_drop(c, s, old);
    if (p) {
        p->seen_us = now_us;
        TREE_INSERT(placement_tree, &s->placements, p);
        if (is_local_placement(c, p))
            TREE_INSERT(own_placement_tree, &c->local_placements, p);
    }
    slots_due_on_placement(s->due_slots, &slot);
    catalog_mark_dirty(c, s);
    queue_lookup_update(c, s);
    drop_if_empty(c, s);
}

static void remove_instance(struct catalog *c, struct instance *i, kith_time now_us)
{
    struct sorted_list *all = &i->service->instances;

    if (i->state == INSTANCE_STATE_RUNNING)
        i->service->healthy_changed_us = now_us;
    i->service->unsettled |= i->service->migration_refs_n && !i->service->has_verdict;
    update_instance_counts(i, /* present= */ false);
    unindex_instance(c, i);
    sorted_list_remove(all, &instances_by_slot, instances_position(all, i));
    instance_free(i);
}

static void insert_instance(struct catalog *c, struct instance *i, kith_time healthy_changed_us)
{
    struct sorted_list *all = &i->service->instances;
    struct sorted_list_pos pos;

    (void)instances_find(&c->instances, instance_node(i), instance_id(i), &pos);
    sorted_list_insert(&c->instances, &instances_by_hash, pos, i);
    sorted_list_insert(all, &instances_by_slot, instances_position(all, i), i);
    update_instance_counts(i, /* present= */ true);
    i->service->healthy_changed_us = healthy_changed_us;
    i->service->unsettled |= !ulid_equal(instance_spec(i), &i->service->row.spec);
    c->last_instance = i;
}

static void apply_instance_row(struct catalog *c, const struct row *row, kith_time now_us)
{
    struct instance *i = NULL, *old;
    struct ulid node, id, service;
    kith_time changed_us = 0;

    if (!instance_key_parse(row->key, &node, &id))
        return;
    old = catalog_instance(c, &node, &id);
    c->previous_state = old ? (int)old->state : CATALOG_NO_STATE;
    if (old && !(row->flags & ROW_TOMBSTONE) && old->content->digest.hash == row->hash)
        return;
    if (!(row->flags & ROW_TOMBSTONE))
        i = instance_new(row, &service);
    struct service *previous = old ? old->service : NULL,
                   *current = i ? find_or_add_service(c, &service) : NULL;

    if (i) {
        bool was_healthy = old && old->state == INSTANCE_STATE_RUNNING;
        bool same_health = was_healthy == (i->state == INSTANCE_STATE_RUNNING);

        changed_us = same_health ? current->healthy_changed_us : now_us;
        i->service = current;
    }
    c->last_row_local = (old && is_local_slot(c, old)) || (i && is_local_slot(c, i));
    if (old)
        remove_instance(c, old, now_us);
    if (i)
        insert_instance(c, i, changed_us);
    if (previous && previous != current) {
        catalog_mark_dirty(c, previous);
        queue_lookup_update(c, previous);
        drop_if_empty(c, previous);
    }
    if (current) {
        catalog_mark_dirty(c, current);
        queue_lookup_update(c, current);
    }
}

/* The live release determines which versions are pending. */
static void apply_release_row(struct catalog *c, const struct row *row)
{
    struct release_row release;
    struct wire_error err;

    c->placement_version++;
    arena_reset(&c->scratch);
    if (release_row_decode(&release, row->value, &c->scratch, &err))
        return;
    for (uint32_t k = 0; k < release.services_n; k++) {
        struct service *s = catalog_find_current(c, release.services[k].name);

        if (s) {
            s->unsettled = true;
            queue_advance(c, s);
        }
    }
}

void catalog_apply_row(struct catalog *c, const struct state *state, const struct row *row,
                       kith_time now_us)
{
    struct ulid id;

    c->state = state;
    c->last_instance = NULL;
    c->last_row_local = c->last_row_irrelevant = false;
    switch (row->table) {
    case TABLE_ID_SERVICE:
    case TABLE_ID_COUNT:
    case TABLE_ID_SPEC:
    case TABLE_ID_VERSION:
    case TABLE_ID_JOB:
        if (row->key.len < sizeof(id.b))
            return;
        memcpy(id.b, row->key.data, sizeof(id.b));
        reload_service(c, state, &id);
        return;
    case TABLE_ID_RELEASE:
        apply_release_row(c, row);
        return;
    case TABLE_ID_NAME:
        apply_name_row(c, row);
        return;
    case TABLE_ID_PLACEMENT:
        apply_placement_row(c, row, now_us);
        return;
    case TABLE_ID_INSTANCE:
        apply_instance_row(c, row, now_us);
        return;
    default:
        if (row->table == TABLE_ID_LEASE)
            c->last_row_irrelevant = leases_on_row(&c->leases, &c->self, row, now_us);
        voters_on_row(&c->voters, row);
    }
}

void catalog_set_unconfirmed(struct catalog *c, const struct state *state, const struct ulid *node,
                             bool on)
{
    const struct row *row = state_first(state, TABLE_ID_INSTANCE, ulid_bytes(node));
    const struct member *host = members_get(c->members, node);

    for (; row; row = state_next(state, row, ulid_bytes(node))) {
        struct instance *i = catalog_instance_of(c, row);
        struct slot slot = i ? instance_slot(i) : (struct slot){0};
        const struct placement *p = i ? catalog_placement(i->service, &slot) : NULL;
        /* `serving_incarnation` is the host's incarnation during whose outage the instance kept responding. If that was
         * the outage that just ended, the instance stayed in use. */
        bool stayed_in_use = p && host && p->row.serving_incarnation &&
                             p->row.serving_incarnation + 1 >= host->incarnation &&
                             ulid_equal(&p->row.instance, instance_id(i));

        if (i)
            i->unconfirmed = on && !stayed_in_use;
    }
}

void catalog_set_draining(struct catalog *c, const struct ulid *node, const struct ulid *id,
                          bool on)
{
    struct instance *i = catalog_instance(c, node, id);

    if (!i || i->draining == on)
        return;
    i->draining = on;
    queue_lookup_update(c, i->service);
}

void catalog_reset_coordinators(struct catalog *c)
{
    struct service *s;

    SERVICES_FOREACH(s, c)
    {
        s->coordinator_cache = 0;
        slots_due_mark_all(s->due_slots, /* immediately= */ false);
        catalog_mark_dirty(c, s);
    }
}

void catalog_on_member_changed(struct catalog *c, const struct state *state,
                               const struct ulid *node, kith_time now_us)
{
    const struct row *row = state_first(state, TABLE_ID_INSTANCE, ulid_bytes(node));

    c->placement_version++;
    for (; row; row = state_next(state, row, ulid_bytes(node))) {
        const struct instance *i = catalog_instance_of(c, row);

        if (!i)
            continue;
        if (i->state == INSTANCE_STATE_RUNNING)
            i->service->healthy_changed_us = now_us;
        queue_lookup_update(c, i->service);
    }
    catalog_reset_coordinators(c);
}
