#include "core/control/placement/backup_scope.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/transition.h"
#include "core/control/placement/slot_data.h"

static struct backup_scope make_scope(const struct slot *slot, struct backup_part *parts,
                                      struct arena *mem)
{
    struct buf name = {0};

    slot_print(&name, slot);
    struct backup_scope scope = {
        .slot = *slot, .slot_name = arena_bytes(mem, buf_bytes(&name)), .parts = parts};

    buf_deinit(&name);
    return scope;
}

/* Adds the slot's data directory, which is identified by its lineage id. Returns false if the slot has never
 * started, and does not wait for a restore. */
static bool add_directory(struct backup_scope *scope, struct backup_part *parts,
                          const struct catalog *c, const struct service_spec *spec,
                          const struct placement *p)
{
    const struct volume *v = slot_data_find_volume(c, p);
    struct data_location data = slot_data_locate(c, p);

    /* A restore creates the directory with the lineage that the first start would give it. */
    if (p && ulid_is_zero(&data.node) &&
        !replicas_pools_directory(c, catalog_get(c, &p->service)) &&
        restore_holds_cover(c->state, spec, &p->slot))
        data = (struct data_location){.node = p->row.node, .lineage = p->row.instance};
    if (ulid_is_zero(&data.node) || ulid_is_zero(&data.lineage) ||
        (v && v->state == VOLUME_STATE_CREATING))
        return false;
    scope->node = data.node;
    scope->moving = v ? volume_is_moving(v) || v->state == VOLUME_STATE_SWITCHING
                      : !ulid_is_zero(&p->row.move_to) && !ulid_equal(&p->row.move_to, &data.node);
    parts[scope->parts_n++] = (struct backup_part){
        .name = bytes_str("data"), .id = data.lineage, .directory = spec_data_dir(spec)};
    return true;
}

/* Returns false if a volume has not been created yet, or if there are too many. */
static bool add_volumes(struct backup_scope *scope, struct backup_part *parts,
                        const struct catalog *c, const struct service_spec *spec, struct arena *mem)
{
    struct bytes names[BACKUP_PARTS_MAX];
    uint32_t n = backup_list_volumes(spec, names);

    for (uint32_t k = 0; k < n; k++) {
        const struct volume *v = volumes_find(&c->volumes, names[k]);

        if (!v || v->state == VOLUME_STATE_CREATING || n > BACKUP_VOLUMES_MAX)
            return false;
        scope->moving = scope->moving || volume_is_moving(v) ||
                        v->state == VOLUME_STATE_SWITCHING ||
                        (scope->parts_n && !ulid_equal(&v->home, &scope->node));
        scope->node = v->home;
        parts[scope->parts_n++] =
            (struct backup_part){.name = backup_volume_dir_name(spec, names[k], mem), .id = v->id};
    }
    return true;
}

/* Uses the configured count: a stopped service wants no slots, but its data still needs backups. */
static bool is_within_count(const struct service *s, const struct slot *slot)
{
    if (service_is_per_host(s))
        return slot->len == SLOT_NODE_LEN;
    return slot_number(slot) < service_count_in_effect(s).count;
}

uint32_t backup_list_scopes(const struct backup_scope **ret, const struct catalog *c,
                            const struct service *s, struct arena *mem)
{
    const struct service_spec *spec = serving_spec(c, s);
    const struct slot first = slot_ordinal(0);
    bool directories = spec && service_data_has_directory(spec);
    struct placement *p;
    uint32_t capacity = 1, n = 0;

    TREE_FOREACH_FROM(p, placement_tree, directories ? service_first_placement(s) : NULL)
    capacity++;
    struct backup_scope *all = arena_array(mem, capacity, sizeof(*all));
    struct backup_part *parts = arena_array(mem, BACKUP_PARTS_MAX, sizeof(*parts));

    *ret = all;
    if (replicas_awaits_data(c, s))
        return 0;
    all[0] = make_scope(&first, parts, mem);
    if (spec && !service_is_per_host(s) &&
        (!directories || add_directory(all, parts, c, spec, catalog_placement(s, &first))))
        n += add_volumes(all, parts, c, spec, mem) && all[0].parts_n;
    TREE_FOREACH_FROM(p, placement_tree, directories ? service_first_placement(s) : NULL)
    {
        if (slot_compare(&p->slot, &first) == 0 || !is_within_count(s, &p->slot))
            continue;
        parts = arena_alloc(mem, sizeof(*parts));
        all[n] = make_scope(&p->slot, parts, mem);
        n += add_directory(&all[n], parts, c, spec, p);
    }
    return n;
}
