#include "core/control/catalog/copy_rows.h"

#include "core/control/catalog/catalog.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/transition.h"

#include <string.h>

struct copy_key copy_key(const struct ulid *node, const struct ulid *set)
{
    struct copy_key key;

    memcpy(key.b, node->b, sizeof(node->b));
    memcpy(key.b + sizeof(node->b), set->b, sizeof(set->b));
    return key;
}

bool copy_is_list_key(struct bytes key)
{
    static const struct ulid no_set;

    return key.len == sizeof(struct copy_key) &&
           memcmp(key.data + sizeof(struct ulid), no_set.b, sizeof(no_set.b)) == 0;
}

struct copy_row copy_row_stored(const struct state *state, const struct ulid *node,
                                const struct ulid *set, struct arena *mem)
{
    struct copy_key key = copy_key(node, set);
    const struct row *row = state_get(state, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b)));
    struct copy_row found;
    struct wire_error err;

    if (!row || copy_row_decode(&found, arena_bytes(mem, row->value), mem, &err) != 0)
        return (struct copy_row){0};
    return found;
}

bool copy_ids_contain(struct bytes ids, const struct ulid *id)
{
    for (size_t at = 0; at + sizeof(id->b) <= ids.len; at += sizeof(id->b)) {
        if (memcmp(ids.data + at, id->b, sizeof(id->b)) == 0)
            return true;
    }
    return false;
}

struct copy_row copy_row_of(const struct state *state, const struct ulid *node,
                            const struct ulid *set, struct arena *mem)
{
    struct copy_row row = copy_row_stored(state, node, set, mem);

    if (ulid_is_zero(&row.snapshot.taken_by))
        return row;
    struct copy_row list = copy_row_stored(state, &row.snapshot.taken_by, &(struct ulid){0}, mem);

    for (uint32_t k = 0; k < list.unchanged_n; k++) {
        if (list.unchanged[k].time_ms > row.snapshot.time_ms &&
            copy_ids_contain(list.unchanged[k].ids, &row.snapshot.id))
            row.snapshot.time_ms = list.unchanged[k].time_ms;
    }
    return row;
}

const struct volume *copy_set_first(const struct volumes *all, const struct ulid *set)
{
    for (uint32_t k = 0; k < all->count; k++) {
        if (volume_is_pooled(&all->items[k]) && ulid_equal(&all->items[k].pool.set, set))
            return &all->items[k];
    }
    return NULL;
}

static bool contains_id(const struct ulid *ids, uint32_t n, const struct ulid *id)
{
    for (uint32_t k = 0; k < n; k++) {
        if (ulid_equal(&ids[k], id))
            return true;
    }
    return false;
}

bool copy_is_standby(const struct volume *v, const struct ulid *node)
{
    return contains_id(v->pool.standbys, v->pool.standbys_n, node);
}

bool copy_has_volume(const struct copy_snapshot *snapshot, const struct ulid *volume)
{
    return contains_id(snapshot->volumes, snapshot->volumes_n, volume);
}

bool copy_is_complete(const struct volumes *all, const struct volume *first,
                      const struct copy_snapshot *snapshot)
{
    for (uint32_t k = 0; k < all->count; k++) {
        if (copy_set_has(first, &all->items[k]) && !copy_has_volume(snapshot, &all->items[k].id))
            return false;
    }
    return true;
}

bool copy_is_in_history(const struct volume *v, const struct copy_snapshot *snapshot)
{
    return ulid_equal(&snapshot->generation, &v->pool.generation) ||
           ulid_equal(&snapshot->id, &v->pool.base) ||
           (ulid_equal(&snapshot->generation, &v->pool.superseded) &&
            ulid_is_zero(&snapshot->move));
}

bool copy_has_diverged(const struct volume *v, const struct copy_snapshot *copy,
                       const struct copy_snapshot *next)
{
    if (ulid_equal(&copy->generation, &next->generation))
        return next->ancestors_n && !contains_id(next->ancestors, next->ancestors_n, &copy->id);
    return !copy_is_in_history(v, copy) && ulid_compare(&copy->id, &v->pool.base) > 0;
}

struct copy_row copy_row_clamped(const struct state *state, const struct ulid *node,
                                 const struct volume *v, struct arena *mem)
{
    struct copy_row row = copy_row_of(state, node, &v->pool.set, mem);
    int64_t began_ms = ulid_ms(&v->pool.generation);

    if (!copy_is_in_history(v, &row.snapshot) && row.snapshot.time_ms > began_ms)
        row.snapshot.time_ms = began_ms;
    return row;
}

bool copy_needs_pass(const struct copy_row *row)
{
    bool is_about_services = row->unfit && !row->replica;

    return row->fault.len || row->retained || copy_needs_repair(row) ||
           (row->error.len && !is_about_services);
}

uint32_t copy_retaining_hosts(const struct ulid **ret, const struct state *state,
                              const struct ulid *volume, struct arena *mem)
{
    struct ulid *hosts = arena_array(mem, VOLUME_INFO_RETAINED_ON_MAX_ITEMS, sizeof(*hosts));
    struct row row = {0};
    uint32_t n = 0;

    while (n < VOLUME_INFO_RETAINED_ON_MAX_ITEMS && state_walk(state, TABLE_ID_COPY, &row)) {
        struct arena scratch = {0};
        struct copy_row copy;
        struct wire_error err;

        memcpy(hosts[n].b, row.key.data, sizeof(hosts[n].b));
        n += copy_row_decode(&copy, row.value, &scratch, &err) == 0 &&
             contains_id(copy.retained_volumes, copy.retained_volumes_n, volume) &&
             !contains_id(hosts, n, &hosts[n]);
        arena_deinit(&scratch);
    }
    *ret = hosts;
    return n;
}

uint64_t copy_age_ms(const struct copy_snapshot *snapshot, int64_t now_ms)
{
    return now_ms > snapshot->time_ms ? (uint64_t)now_ms - (uint64_t)snapshot->time_ms : 0;
}

bool copy_is_behind(const struct copies_spec *policy, uint64_t age_ms)
{
    return age_ms > policy->max_loss_ms ||
           age_ms > 2 * (uint64_t)policy->interval_ms + COPIES_GRACE_MS;
}

/* The target counts as soon as no migration holds it, because its other dependencies may wait for the conversion. */
static const struct copies_spec *find_copies(const struct catalog *c, const struct service *s,
                                             const struct volume_group *group)
{
    for (uint32_t k = 0; s->transition && !service_is_held(s) && k < group->names_n; k++) {
        if (spec_mounts_volume(target_spec(c, s), group->names[k]))
            return target_spec(c, s)->copies;
    }
    return startable_spec(c, s)->copies;
}

struct copies_spec copy_policy_of(const struct catalog *c, const struct volume_group *group)
{
    struct copies_spec all = {0};
    struct arena mem = {0};
    struct realm realm;

    for (uint32_t k = 0; k < group->services_n; k++) {
        const struct copies_spec *own = find_copies(c, group->services[k], group);
        const struct copies_spec *next = target_spec(c, group->services[k])->copies;

        if (own && own->snapshots > all.snapshots)
            all.snapshots = own->snapshots;
        /* Snapshots that a held target adds to a pool are taken before its migration. */
        if (own && next && next->snapshots > all.snapshots)
            all.snapshots = next->snapshots;
        if (own && own->sync)
            all.sync = own->sync;
        if (!own || !own->count)
            continue;
        if (!all.count || own->interval_ms < all.interval_ms)
            all.interval_ms = own->interval_ms;
        if (!all.count || own->max_loss_ms < all.max_loss_ms)
            all.max_loss_ms = own->max_loss_ms;
        if (own->count > all.count)
            all.count = own->count;
        if (own->lease_ms > all.lease_ms)
            all.lease_ms = own->lease_ms;
        if (own->failover_wait_ms > all.failover_wait_ms)
            all.failover_wait_ms = own->failover_wait_ms;
        all.manual = all.manual || own->manual;
    }
    if (replicas_find_group_realm(c, group, &realm, &mem) &&
        (!all.count || realm.row.interval_ms < all.interval_ms))
        all.interval_ms = realm.row.interval_ms;
    arena_deinit(&mem);
    return all;
}

/* The slash avoids collisions with service names. */
struct ulid copy_lease_id(const struct ulid *node)
{
    uint8_t name[1 + sizeof(node->b)] = {'/'};

    memcpy(name + 1, node->b, sizeof(node->b));
    return leases_name_id(bytes_of(name, sizeof(name)));
}

const struct observed_lease *copy_lease_of(const struct catalog *c, const struct ulid *node)
{
    struct ulid id = copy_lease_id(node);
    struct slot slot = slot_ordinal(0);

    return leases_find(&c->leases, &id, &slot);
}

uint64_t copy_fence_of(const struct catalog *c, const struct ulid *node)
{
    const struct observed_lease *lease = copy_lease_of(c, node);

    return lease ? lease->row.fence : 0;
}
