#include "core/control/placement/move_cost.h"

#include "core/control/catalog/service_data.h"
#include "core/control/placement/slot_data.h"

static bool uses_host_storage(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        if (spec->container.mounts[k].kind == MOUNT_KIND_DEVICE)
            return true;
    }
    return service_data_has(spec, service_data_kinds(DATA_OPERATION_MOVE, DATA_OMITTED));
}

static const char *why_immovable(const struct service_spec *spec)
{
    if (spec->job.kind != JOB_KIND_NONE)
        return "it is a job";
    if (spec->every_host)
        return "it runs on every host";
    if (spec->resources.devices || uses_host_storage(spec))
        return "it uses a device or a writable path of its host";
    for (uint32_t k = 0; k < spec->network.publish_n; k++) {
        if (spec->network.publish[k].local)
            return "it publishes a port on its own host only";
    }
    return NULL;
}

const char *move_cost_why_not_automatic(const struct service_spec *spec)
{
    const char *why = why_immovable(spec);

    if (why)
        return why;
    if (spec_is_stateful(spec))
        return "it has to stop while its data move";
    if (spec->partition != PARTITION_AVAILABLE)
        return "its `partition` setting stops an instance before its successor starts";
    return spec->order == UPDATE_ORDER_STOP_FIRST ? "its update order is stop-first" : NULL;
}

static uint64_t read_volume_bytes(const struct catalog *c, struct bytes name, struct arena *mem)
{
    const struct volume *v = volumes_find(&c->volumes, name);
    struct stored_row stored;
    struct wire_error err;
    struct row row;

    if (!v || !state_get_into(c->state, TABLE_ID_STORED,
                              stored_row_make_key(&v->home, ulid_bytes(&v->id), mem), &row))
        return 0;
    return stored_row_decode(&stored, row.value, mem, &err) ? 0 : stored.bytes;
}

/* Returns false if other instances would have to move with the volumes. */
static bool add_volumes(struct move_cost *cost, const struct catalog *c, const struct service *s,
                        const struct volume *v)
{
    struct arena mem = {0};
    struct volume_group group = volumes_group(c, v->name, &mem);

    for (uint32_t k = 0; k < group.names_n; k++)
        cost->data_bytes += read_volume_bytes(c, group.names[k], &mem);
    arena_deinit(&mem);
    return group.services_n == 1 && service_desired_count(c, s) == 1 && !volume_is_moving(v);
}

bool move_cost_estimate(struct move_cost *ret, const struct catalog *c, const struct service *s,
                        const struct placement *p)
{
    const struct service_spec *spec = startable_spec(c, s);
    bool has_data = spec_is_stateful(spec) || slot_data_is_pinned(c, p);

    *ret = (struct move_cost){.has_data = has_data,
                              .stops_first = has_data || spec->partition != PARTITION_AVAILABLE};
    if (why_immovable(spec) || service_is_per_host(s) || service_is_one_shot(c, s))
        return false;
    const struct volume *v = slot_data_find_pinning_volume(c, s);

    return !v || add_volumes(ret, c, s, v);
}
