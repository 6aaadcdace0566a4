#include "core/control/host/mesh_use.h"

#include "core/control/catalog/mesh_ca_rows.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/discovery_mesh.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "lib/base/default_ports.h"

#include <string.h>

#define MESH_TLS_POLL (500 * KITH_MS)

static bool any_is_meshed(const struct catalog *c, const struct bytes *names, uint32_t n)
{
    for (uint32_t k = 0; k < n; k++) {
        const struct service *s = catalog_find(c, names[k]);
        const struct service_spec *spec = s ? startable_spec(c, s) : NULL;

        if (spec && spec->mesh.kind != MESH_KIND_NONE)
            return true;
    }
    return false;
}

static bool any_instance_uses_mesh(const struct context *c, const struct local_instances *locals)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->spec && (i->phase != PHASE_IDLE || i->state == INSTANCE_STATE_PENDING) &&
            (i->spec->mesh.kind != MESH_KIND_NONE || spec_uses_variable(i->spec, "mesh") ||
             any_is_meshed(&c->catalog, i->spec->needs, i->spec->needs_n) ||
             any_is_meshed(&c->catalog, i->spec->wants, i->spec->wants_n)))
            return true;
    }
    return false;
}

void mesh_use_update(struct endpoint_set *ep, const struct context *c,
                     const struct local_instances *locals, kith_time now_us)
{
    struct discovery *l = &ep->discovery;
    struct bytes name = mesh_addresses_next(c->mesh_addrs, (struct bytes){0});

    bool relays = ep->remote_mesh.is_relay;

    discovery_mesh_recheck_allow(l, &c->catalog);

    if (!name.len && !relays) /* no service has an address */
        return;
    bool used = l->ingress_listening || relays || c->network->uses_mesh ||
                any_instance_uses_mesh(c, locals);

    if (used)
        l->mesh_used_us = now_us;
    if (used == l->mesh_used || (!used && now_us < l->mesh_used_us + MESH_UNUSED_TIMEOUT))
        return;
    l->mesh_used = used;
    for (; name.len; name = mesh_addresses_next(c->mesh_addrs, name))
        /* Skip the per-caller addresses. */
        if (!memchr(name.data, MESH_CALLER_SEPARATOR, name.len))
            lookup_changes_add_name(&l->changes, name);
    remote_mesh_republish_all(ep, c);
}

/* Returns the first of `names` that is in the mesh but not yet reachable at its mesh address; empty if there is
 * none. */
static struct bytes first_unrouted(const struct context *c, struct bytes caller,
                                   const struct bytes *names, uint32_t n)
{
    for (uint32_t k = 0; k < n; k++) {
        const struct service *s = catalog_find(&c->catalog, names[k]);
        const struct service_spec *spec = s ? startable_spec(&c->catalog, s) : NULL;

        if (!spec || spec->mesh.kind == MESH_KIND_NONE)
            continue;
        (void)mesh_number_for_caller(c->mesh_addrs, spec, caller);
        if (!mesh_address_is_ready(c->mesh_addrs, names[k]))
            return names[k];
    }
    return (struct bytes){0};
}

/* Such an instance would be healthy but unreachable, and could replace one that serves. */
static bool awaits_tls(struct context *c, struct turn *t, struct local_instance *i,
                       kith_time *at_us)
{
    if (!i->spec->mesh.require_tls || spec_is_private(i->spec) ||
        mesh_ca_accepts_tls(t->state, &c->self))
        return false;
    *at_us = kith_time_min(*at_us, t->now_us + MESH_TLS_POLL);
    c->mesh_check_due = true;
    local_instance_set_reason(i,
                              "waits until its host accepts TLS, which needs HAProxy, port %d and "
                              "a cluster without --insecure",
                              PORT_MESH_TLS);
    local_instance_publish(c, t, i);
    return true;
}

bool mesh_use_must_wait(struct context *c, struct turn *t, struct local_instance *i,
                        kith_time *at_us)
{
    if (awaits_tls(c, t, i, at_us))
        return true;
    struct bytes name = first_unrouted(c, i->spec->name, i->spec->needs, i->spec->needs_n);

    if (!name.len)
        name = first_unrouted(c, i->spec->name, i->spec->wants, i->spec->wants_n);
    if (!name.len)
        return false;
    if (!i->mesh_deadline_us)
        i->mesh_deadline_us = t->now_us + MESH_TIMEOUT;
    if (t->now_us >= i->mesh_deadline_us)
        return false;
    *at_us = kith_time_min(*at_us, i->mesh_deadline_us);
    c->mesh_check_due = true;
    local_instance_set_reason(i, "waits until the mesh of its host routes to " BYTES_FMT,
                              BYTES_ARG(name));
    local_instance_publish(c, t, i);
    return true;
}
