#include "control/host/draining.h"

#include "control/catalog/values.h"
#include "control/common/context.h"

/* Beside those that serve there is one that others were started with: its slot moves, and it has not ended yet. */
static bool has_former(const struct context *c, const struct service *s)
{
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_runs(&c->catalog, i) && i->state == INSTANCE_STATE_RUNNING &&
            !instance_serves(&c->catalog, i))
            return true;
    }
    return false;
}

/* It was started with endpoints that are gone, so it serves badly, if at all. */
static bool is_outdated(const struct context *c, const struct local *i)
{
    if (i->spec->on_change == ON_CHANGE_IGNORE ||
        i->values_hash == values_hash(&c->catalog, i->spec))
        return false;
    for (uint32_t k = 0; k < i->spec->needs_n; k++) {
        const struct service *need = catalog_find(&c->catalog, i->spec->needs[k]);

        if (need && has_former(c, need))
            return false;
    }
    return true;
}

/* Whoever looks its service up from now on is given another one. One that yields has had that time already
 * (yield.h). */
bool draining_helps(const struct context *c, const struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct instance *other;

    if (!s || !service_active(&c->catalog, s) || c->halting || (!i->ports_n && !i->network.group) ||
        i->state != INSTANCE_STATE_RUNNING || i->yield.shown || is_outdated(c, i))
        return false;
    INSTANCES_FOREACH (other, service_instances(s)) {
        if (!ulid_equal(instance_id(other), &i->id) && instance_serves(&c->catalog, other))
            return true;
    }
    return false;
}
