#include "core/control/host/admission.h"

#include "core/control/common/context.h"
#include "core/control/placement/devices.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/affinity.h"
#include "core/control/stacks/release_rows.h"

bool admission_is_reserving(const struct local_instance *i, const struct local_instance *except)
{
    return i != except && i->spec && (i->phase != PHASE_IDLE || i->state == INSTANCE_STATE_PENDING);
}

/* The startable version's rules apply, even if the process runs an earlier version. */
static const struct service_spec *current_spec(const struct catalog *c,
                                               const struct local_instance *i)
{
    const struct service *s = catalog_get(c, &i->service);

    return s && service_has_spec(s) ? startable_spec(c, s) : i->spec;
}

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

struct resources admission_reservation_of(const struct catalog *c, const struct local_instance *i)
{
    struct resources held = i->spec->resources;
    const struct resources *current = &current_spec(c, i)->resources;

    held.cpu_millis = lesser(held.cpu_millis, current->cpu_millis);
    held.memory_bytes = lesser(held.memory_bytes, current->memory_bytes);
    held.disk_bytes = lesser(held.disk_bytes, current->disk_bytes);
    return held;
}

struct resources admission_sum_reserved(const struct local_instances *locals,
                                        const struct catalog *c,
                                        const struct local_instance *except)
{
    struct resources used = {0};
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (!admission_is_reserving(i, except))
            continue;
        struct resources held = admission_reservation_of(c, i);

        used.cpu_millis += held.cpu_millis;
        used.memory_bytes += held.memory_bytes;
        used.disk_bytes += held.disk_bytes;
    }
    return used;
}

bool admission_assign_devices(const struct local_instances *locals, const struct context *c,
                              struct local_instance *i)
{
    const struct resources *requested = &i->spec->resources;
    struct device_kinds kinds = {0};
    struct buf amount = {0};
    struct local_instance *other;

    if (!requested->devices) {
        i->devices = 0;
        return true;
    }
    struct free_resources available = devices_from_capacity(&kinds, &c->capacity);
    struct device_demand demand = devices_make_demand(&kinds, requested);

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        struct device_demand other_demand;

        if (!admission_is_reserving(other, i) || !other->devices)
            continue;
        other_demand = devices_make_demand(&kinds, &other->spec->resources);
        devices_reserve(&available, &other_demand, other->devices);
    }
    i->devices = devices_choose(&available, &demand);
    if (i->devices)
        return true;
    devices_print_amount(&amount, requested->device, requested->devices);
    local_instance_set_reason(i,
                              "needs " BYTES_FMT ", which this host lacks or has already reserved",
                              BYTES_ARG(buf_bytes(&amount)));
    buf_deinit(&amount);
    return false;
}

bool admission_affinity_ok(const struct local_instances *locals, const struct context *c,
                           struct local_instance *i)
{
    struct local_instance *other;

    if (!affinity_is_used(&c->catalog))
        return true;
    const struct service_spec *spec = current_spec(&c->catalog, i);

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (!admission_is_reserving(other, i) ||
            !affinity_has_conflict(&c->catalog, spec, current_spec(&c->catalog, other)))
            continue;
        local_instance_set_reason(i, BYTES_FMT " is here, and place.not_with keeps the two apart",
                                  BYTES_ARG(other->spec->name));
        return false;
    }
    return true;
}

bool admission_admit(const struct local_instances *locals, const struct context *c,
                     struct local_instance *i)
{
    const struct resources used = admission_sum_reserved(locals, &c->catalog, i),
                           *requested = &i->spec->resources;
    const struct {
        const char *what;
        uint64_t requested, used, limit;
    } all[] = {
        {"cpu_millis", requested->cpu_millis, used.cpu_millis, c->allocatable.cpu_millis},
        {"bytes of memory", requested->memory_bytes, used.memory_bytes,
         c->allocatable.memory_bytes},
        {"bytes of disk", requested->disk_bytes, used.disk_bytes, c->allocatable.disk_bytes},
    };

    for (size_t k = 0; k < sizeof(all) / sizeof(all[0]); k++) {
        if (!all[k].limit || all[k].used + all[k].requested <= all[k].limit)
            continue;
        if (release_hands_data_to(c->catalog.state, i->spec))
            break;
        local_instance_set_reason(
            i, "needs %llu %s, but %llu of %llu are reserved", (unsigned long long)all[k].requested,
            all[k].what, (unsigned long long)all[k].used, (unsigned long long)all[k].limit);
        return false;
    }
    return admission_assign_devices(locals, c, i);
}

bool admission_readmit(const struct local_instances *locals, const struct context *c,
                       struct local_instance *i)
{
    bool was_interrupted = !i->gave_up_reservation && !i->scheduled_run_ms;

    return was_interrupted || spec_is_stateful(i->spec) ||
                   slot_data_is_pinned(&c->catalog, local_own_placement(c, i))
               ? admission_assign_devices(locals, c, i)
               : admission_admit(locals, c, i);
}
