#include "core/control/catalog/replicas.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/state/table_schema.h"

#include <string.h>

/* ---- what the other cluster has sent ---- */

struct bytes replicas_data_key(struct bytes realm, struct arena *mem)
{
    size_t len = table_schema(TABLE_ID_BACKUP)->key_min;
    uint8_t *key = arena_array(mem, len, 1);

    key[0] = BACKUP_KEY_REALM;
    memcpy(key + 1, realm.data, realm.len < len ? realm.len : len - 1);
    return bytes_of(key, len);
}

struct realm_data_row replicas_read_data(const struct state *state, struct bytes realm,
                                         struct arena *mem)
{
    struct realm_data_row data;
    struct wire_error err;
    struct row row;

    if (!realm.len ||
        !state_get_into(state, TABLE_ID_BACKUP, replicas_data_key(realm, mem), &row) ||
        realm_data_row_decode(&data, arena_bytes(mem, row.value), mem, &err))
        return (struct realm_data_row){0};
    return data;
}

struct ulid replicas_takeover_id(const struct realm_row *r)
{
    struct ulid id = {0};

    for (size_t i = 0; r->wants_takeover && !r->forced && i < sizeof(r->requested_ms); i++)
        id.b[i] = (uint8_t)((uint64_t)r->requested_ms >> (8 * i));
    return id;
}

const struct replica_source *replicas_find_source(const struct replica_manifest *manifest,
                                                  const struct ulid *set)
{
    for (uint32_t k = 0; k < manifest->sources_n && !ulid_is_zero(set); k++) {
        if (ulid_equal(&manifest->sources[k].set, set))
            return &manifest->sources[k];
    }
    return NULL;
}

struct replica_progress replicas_find_progress(const struct replica_report *report,
                                               const struct ulid *set)
{
    for (uint32_t k = 0; k < report->sets_n; k++) {
        if (ulid_equal(&report->sets[k].set, set))
            return report->sets[k];
    }
    return (struct replica_progress){0};
}

/* ---- replicas ---- */

bool replicas_next(const struct state *state, struct row *row, struct replica_copy *ret,
                   struct arena *mem)
{
    while (state_walk(state, TABLE_ID_COPY, row)) {
        memcpy(ret->node.b, row->key.data, sizeof(ret->node.b));
        memcpy(ret->set.b, row->key.data + sizeof(ret->node.b), sizeof(ret->set.b));
        ret->row = copy_row_of(state, &ret->node, &ret->set, mem);
        if (replicas_is_held(&ret->row))
            return true;
    }
    return false;
}

/* The ids of snapshots are comparable only within one cluster. */
static int compare_replicas(const struct copy_row *a, const struct copy_row *b)
{
    if (a->replica->epoch != b->replica->epoch)
        return a->replica->epoch < b->replica->epoch ? -1 : 1;
    int order = ulid_compare(&a->snapshot.id, &b->snapshot.id);

    return order ? order : copy_is_damaged(b) - copy_is_damaged(a);
}

bool replicas_find_newest(const struct catalog *c, const struct ulid *set, bool live_only,
                          struct replica_copy *ret, struct arena *mem)
{
    bool found = false;

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        struct copy_row row = copy_row_of(c->state, &m->id, set, mem);
        bool is_alive = node_is_alive(c, &m->id);

        if (!replicas_is_held(&row) || (live_only && !is_alive))
            continue;
        int order = found ? compare_replicas(&row, &ret->row) : 1;

        if (order > 0 || (order == 0 && is_alive))
            *ret = (struct replica_copy){m->id, *set, row};
        found = true;
    }
    return found;
}

const struct replica_volume *replicas_find_volume(const struct catalog *c, struct bytes name,
                                                  struct replica_copy *ret, struct arena *mem)
{
    struct replica_copy copy;

    for (struct row row = {0}; replicas_next(c->state, &row, &copy, mem);) {
        for (uint32_t k = 0; k < copy.row.replica->volumes_n; k++) {
            if (bytes_equal(copy.row.replica->volumes[k].name, name) &&
                replicas_find_newest(c, &copy.set, /* live_only= */ false, ret, mem))
                return &copy.row.replica->volumes[k];
        }
    }
    return NULL;
}

bool replicas_is_retired(const struct catalog *c, const struct replica_source *source,
                         struct arena *mem)
{
    if (ulid_is_zero(&source->set) || !source->problem.len)
        return false;
    for (uint32_t k = 0; k < source->volumes_n; k++) {
        struct volume v = {.id = source->volumes[k].id, .name = source->volumes[k].name};

        if (inventory_original_name(&v).len == v.name.len ||
            volumes_group(c, v.name, mem).services_n)
            return false;
    }
    return true;
}

bool replicas_may_promote(const struct catalog *c, const struct replica_copy *copy,
                          const struct replica_manifest *manifest)
{
    const struct replica *replica = copy->row.replica;

    for (uint32_t k = 0; k < replica->volumes_n; k++) {
        if (volumes_find(&c->volumes, replica->volumes[k].name) ||
            volumes_get(&c->volumes, &replica->volumes[k].id))
            return false;
    }
    return replica->volumes_n &&
           (!ulid_is_zero(&replica->generation) || replicas_find_source(manifest, &copy->set));
}

static bool has_owner(const struct replica *replica, struct bytes stack, struct bytes service)
{
    for (uint32_t k = 0; k < replica->volumes_n; k++) {
        if ((stack.len && bytes_equal(replica->volumes[k].stack, stack)) ||
            (service.len && bytes_equal(replica->volumes[k].service, service)))
            return true;
    }
    return false;
}

bool replicas_is_detaching(const struct catalog *c, struct bytes stack, struct bytes service,
                           bool live_only)
{
    struct arena mem = {0};
    struct replica_copy copy;
    bool found = false;

    if (!c->state || !state_first_any(c->state, TABLE_ID_REALM, (struct bytes){0}))
        return false;
    for (struct row row = {0}; !found && replicas_next(c->state, &row, &copy, &mem);) {
        struct bytes realm = copy.row.replica->realm;

        if (!has_owner(copy.row.replica, stack, service) ||
            !state_is_deleted(c->state, TABLE_ID_REALM, realm) ||
            !members_get(c->members, &copy.node) || (live_only && !node_is_alive(c, &copy.node)))
            continue;
        struct replica_manifest manifest = replicas_read_data(c->state, realm, &mem).manifest;

        found = replicas_may_promote(c, &copy, &manifest);
    }
    arena_deinit(&mem);
    return found;
}

static bool lacks_volumes(const struct catalog *c, const struct realm_row *r)
{
    return !r->active || r->awaits_volumes || c->volumes.sequence < r->volumes_sequence;
}

bool replicas_may_return(const struct catalog *c, const struct ulid *set, struct arena *mem)
{
    struct replica_copy copy;
    struct realm realm;

    for (struct row row = {0}; realm_rows_next(c->state, &row, &realm, mem);) {
        if (!realm.row.interval_ms || !lacks_volumes(c, &realm.row))
            continue;
        struct replica_manifest manifest = replicas_read_data(c->state, realm.name, mem).manifest;

        if (!replicas_is_current(&realm.row, manifest.epoch) ||
            replicas_find_source(&manifest, set))
            return true;
    }
    return replicas_find_newest(c, set, /* live_only= */ false, &copy, mem);
}

/* ---- volumes ---- */

const struct volume *replicas_get_volume(const struct catalog *c, const struct ulid *id,
                                         struct arena *mem)
{
    const struct volume *found = volumes_get(&c->volumes, id);
    struct replica_copy copy;

    if (found || !state_first(c->state, TABLE_ID_REALM, (struct bytes){0}))
        return found;
    for (struct row row = {0}; replicas_next(c->state, &row, &copy, mem);) {
        for (uint32_t k = 0; k < copy.row.replica->volumes_n; k++) {
            const struct replica_volume *v = &copy.row.replica->volumes[k];

            if (!ulid_equal(&v->id, id))
                continue;
            struct volume *ret = arena_alloc(mem, sizeof(*ret));

            *ret = (struct volume){
                .id = *id, .name = v->name, .stack = v->stack, .service = v->service};
            return ret;
        }
    }
    return NULL;
}

uint32_t replicas_list_volumes(const struct replica_volume **ret, const struct volumes *all,
                               const struct volume *first, struct arena *mem)
{
    struct replica_volume *list = arena_array(mem, REPLICA_VOLUMES_MAX_ITEMS, sizeof(*list));
    uint32_t n = 0;

    for (uint32_t k = 0; k < all->count && n < REPLICA_VOLUMES_MAX_ITEMS; k++) {
        const struct volume *v = &all->items[k];

        if (copy_set_has(first, v))
            list[n++] = (struct replica_volume){v->id, v->name, v->stack, v->service, v->seed};
    }
    *ret = list;
    return n;
}

bool replicas_is_superseded(const struct state *state, const struct volume *v)
{
    struct arena mem = {0};
    struct realm realm;
    bool superseded = volume_is_pooled(v) && realm_rows_find(state, v->pool.realm, &realm, &mem) &&
                      realm.row.interval_ms && v->pool.realm_epoch < realm.row.role_epoch;

    arena_deinit(&mem);
    return superseded;
}

uint32_t replicas_list_parents(struct ulid ret[REPLICA_PARENTS_MAX], const struct state *state,
                               const struct volume *v)
{
    struct arena mem = {0};
    uint32_t n = 0;

    if (!v->pool.realm.len)
        return 0;
    struct replica_report report = replicas_read_data(state, v->pool.realm, &mem).report;
    struct replica_progress progress = replicas_find_progress(&report, &v->pool.set);

    ret[n++] = progress.snapshot;
    ret[n++] = progress.fetching;
    /* After a takeover, the clusters may have nothing else in common. */
    if (report.epoch < v->pool.realm_epoch || ulid_is_zero(&progress.snapshot))
        ret[n++] = v->pool.base;
    arena_deinit(&mem);
    return n;
}

/* ---- services ---- */

/* Only one directory of a service can be a volume. A cache is not worth copying. */
bool replicas_can_pool_directory(const struct service *s, const struct service_spec *spec)
{
    return spec_pools_directory(spec) ||
           (spec && !s->is_job && !s->count.every_host && s->count.count <= 1 &&
            spec->scale.max <= 1 && !spec->data_wait_ms &&
            service_data_has(spec, DATA_DIRECTORIES));
}

bool replicas_pools_directory(const struct catalog *c, const struct service *s)
{
    const struct service_spec *spec = startable_spec(c, s);

    return s->replicated ? replicas_can_pool_directory(s, spec) : spec_pools_directory(spec);
}

bool replicas_find_realm(const struct catalog *c, const struct service *s, struct realm *ret,
                         struct arena *mem)
{
    return s && s->replicated && realm_rows_find_service(c->state, s->row.name, ret, mem);
}

bool replicas_find_group_realm(const struct catalog *c, const struct volume_group *group,
                               struct realm *ret, struct arena *mem)
{
    if (!group->services_n || !replicas_find_realm(c, group->services[0], ret, mem))
        return false;
    if (group->names_n == 1 && volume_is_directory(group->names[0]) &&
        !replicas_pools_directory(c, group->services[0]))
        return false;
    for (uint32_t k = 1; k < group->services_n; k++) {
        if (!realm_has_service(&ret->row, group->services[k]->row.name))
            return false;
    }
    return ret->row.active;
}

bool replicas_awaits_data(const struct catalog *c, const struct service *s)
{
    struct arena mem = {0};
    struct realm realm;
    bool awaits = replicas_find_realm(c, s, &realm, &mem) && lacks_volumes(c, &realm.row);

    arena_deinit(&mem);
    if (awaits || !s || s->replicated || !service_has_spec(s))
        return awaits;
    return replicas_is_detaching(c, target_spec(c, s)->stack.name, s->row.name,
                                 /* live_only= */ false);
}

/* ---- the other cluster ---- */

bool replicas_find_realm_partner(const struct catalog *c, const struct realm *realm,
                                 struct ulid *ret)
{
    struct arena mem = {0};
    struct bridge_row bridge;
    struct wire_error err;
    struct row row;
    bool found = state_get_into(c->state, TABLE_ID_BRIDGE, realm->row.bridge, &row) &&
                 bridge_row_decode(&bridge, row.value, &mem, &err) == 0 && !bridge.removed_ms;

    if (found)
        *ret = bridge.cluster;
    arena_deinit(&mem);
    return found;
}

bool replicas_find_partner(const struct catalog *c, const struct service *s, struct ulid *ret)
{
    struct arena mem = {0};
    struct realm realm;
    bool found = replicas_find_realm(c, s, &realm, &mem) && !realm.row.active &&
                 replicas_find_realm_partner(c, &realm, ret);

    arena_deinit(&mem);
    return found;
}
