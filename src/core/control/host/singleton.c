#include "core/control/host/singleton.h"

#include "core/control/catalog/service_status.h"
#include "core/control/host/lease.h"
#include "core/control/host/local_instance.h"

/* An instance on an unreachable host may still be running. If the host is unknown, it was forgotten and the row
 * arrived late. */
static bool may_be_running(const struct context *c, const struct instance *i)
{
    const struct member *host = members_get(c->catalog.members, instance_node(i));

    return instance_state_has_process((enum instance_state)i->state) && host && !host->forgotten &&
           host->state != MEMBER_STATE_LEFT && host->state != MEMBER_STATE_UNKNOWN;
}

/* Returns an instance of the same slot that may be running on another host, or NULL. */
static const struct instance *find_previous(const struct context *c, const struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct sorted_list_pos at;
    const struct instance *other;

    if (!s)
        return NULL;
    at = instances_seek_slot(service_instances(s), &i->slot);
    for (; (other = sorted_list_at(service_instances(s), at)) != NULL &&
           instance_is_in_slot(other, &i->slot);
         at = sorted_list_next(service_instances(s), at)) {
        if (!ulid_equal(instance_node(other), &c->self) && may_be_running(c, other))
            return other;
    }
    return NULL;
}

static bool owner_may_start(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct instance *other = find_previous(c, i);

    i->lease.awaits_previous = other != NULL;
    if (!other)
        return true;
    local_instance_set_reason(
        i, "waits until the previous instance of its slot on " BYTES_FMT " has exited",
        BYTES_ARG(node_name(&c->catalog, instance_node(other))));
    local_instance_publish(c, t, i);
    return false;
}

bool singleton_may_start(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, kith_time *at_us)
{
    if (lease_is_needed(i))
        return lease_may_start(locals, c, t, i, at_us);
    return i->spec->partition != PARTITION_OWNER || owner_may_start(c, t, i);
}

bool singleton_must_step_down(const struct context *c, const struct local_instance *i,
                              const struct placement *p)
{
    const struct instance *next = catalog_placed_instance(&c->catalog, p);
    struct arena mem = {0};

    if (!i->needs_replacement || !i->spec || i->spec->partition == PARTITION_AVAILABLE || !next ||
        !node_is_alive(&c->catalog, &p->row.node))
        return false;
    bool awaits = instance_decode(next, &mem)->awaits_predecessor;

    arena_deinit(&mem);
    return awaits;
}
