/* Joining a network gives access to every port of the services on it, so it needs their owner's grant. */
#include "control/access/required_permissions.h"

#include "control/catalog/service_status.h"
#include "control/control_internal.h"
#include "control/network/attachment.h"
#include "control/stacks/stack_rows.h"

static const struct network_use *find(const struct network_attachment *a, struct bytes name)
{
    for (uint32_t k = 0; k < a->networks_n; k++) {
        if (bytes_equal(a->networks[k].name, name))
            return &a->networks[k];
    }
    return NULL;
}

/* The name of a network is protected even while no service is on it, so that nobody can join it before its stack is
 * deployed. join_needs() covers the services that are on it, which may be of several stacks or of none. */
static void name_needs(struct needs *n, struct bytes stack, struct bytes name)
{
    struct bytes owner = stack_owner(n->turn->state, STACK_NETWORK, name, &n->mem);
    const char *own = arena_printf(&n->mem, BYTES_FMT "_", BYTES_ARG(stack));

    if (owner.len && !bytes_equal(owner, stack))
        NEED(RUN, STACK, owner);
    else if (!owner.len && stack.len && !bytes_starts(name, bytes_str(own)))
        NEED_ALL(RUN, SERVICE); /* any service may be using it */
}

/* The owners of a network are the services that list it without `external`. One that has only external users belongs
 * to the cluster. */
static void join_needs(struct needs *n, struct bytes stack, const struct network_use *use)
{
    const struct catalog *c = &n->control->context.catalog;
    bool owned = false, shared = use->external;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (!s->networked || !service_kept(c, s) || !spec_is_private(service_spec(c, s)))
            continue;
        struct network_attachment theirs = attachment_of(service_spec(c, s), &n->mem);
        const struct network_use *same = find(&theirs, use->name);

        if (!same || !attachment_is_on(&theirs, stack, use))
            continue;
        shared = shared || same->external;
        owned = owned || !same->external;
        if (!same->external && (!stack.len || !bytes_equal(stack, theirs.stack)))
            NEED(RUN, SERVICE, s->row.name);
    }
    if (shared && !owned)
        NEED_ALL(RUN, NODE);
}

void needs_network(struct needs *n, const struct service_spec *spec)
{
    const struct catalog *c = &n->control->context.catalog;

    for (uint32_t k = 0; k < spec->network.networks_n; k++)
        name_needs(n, spec->stack.name, spec->network.networks[k].name);
    if (spec->network.mode == NETWORK_MODE_SERVICE) {
        const struct service *owner = catalog_find(c, spec->network.service);

        NEED(RUN, SERVICE, owner ? owner->row.name : spec->network.service);
    }
    if (!spec_is_private(spec))
        return;
    const struct service *s = catalog_named(c, spec->name);
    const struct service_spec *before = s ? service_spec(c, s) : NULL;
    struct network_attachment wanted = attachment_of(spec, &n->mem), had = {0};

    if (spec_is_private(before) && bytes_equal(before->stack.name, spec->stack.name))
        had = attachment_of(before, &n->mem);
    for (uint32_t k = 0; k < wanted.networks_n; k++) {
        const struct network_use *granted = find(&had, wanted.networks[k].name);

        if (!granted || granted->external != wanted.networks[k].external)
            join_needs(n, wanted.stack, &wanted.networks[k]);
    }
}
