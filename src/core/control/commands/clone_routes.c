#include "core/control/commands/clone_routes.h"

#include "core/control/catalog/ingress_claims.h"
#include "core/control/catalog/service_status.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/ingress_names.h"

static bool is_route_of(const struct catalog *c, struct ingress_route route, struct bytes stack)
{
    const struct ingress_claim *owner = route.name.len ? ingress_claims_owner(c, route) : NULL;
    const struct service_spec *spec = owner ? target_spec(c, owner->service) : NULL;

    return spec && bytes_equal(spec->stack.name, stack) && ingress_route_equal(owner->route, route);
}

static void omit_routes(const struct catalog *c, struct service_spec *spec, struct bytes source,
                        struct arena *mem)
{
    uint32_t count = ingress_names_count(&spec->mesh), kept = 0;
    struct ingress_name *names = arena_array(mem, count, sizeof(*names));

    for (uint32_t k = 0; k < count; k++) {
        if (is_route_of(c, ingress_route_of(spec, k, mem), source))
            continue;
        names[k] = ingress_names_get(&spec->mesh, k);
        kept++;
    }
    if (kept == count)
        return;
    if (kept)
        ingress_names_replace(&spec->mesh, names, mem);
    else
        ingress_routes_clear(&spec->mesh);
}

const struct service_spec *clone_routes_omit(const struct catalog *c, const struct apply *request,
                                             struct arena *mem)
{
    const struct deployment *d = request->deployment;
    struct bytes source = d ? d->clone_of : (struct bytes){0};
    struct stack_row row;

    if (d && !source.len && stack_row_get(c->state, STACK_ITSELF, d->stack, &row, mem))
        source = row.clone_of;
    if (!source.len || bytes_equal(source, d->stack))
        return request->specs;
    struct service_spec *specs = arena_array(mem, request->specs_n, sizeof(*specs));

    for (uint32_t k = 0; k < request->specs_n; k++) {
        specs[k] = request->specs[k];
        omit_routes(c, &specs[k], source, mem);
    }
    return specs;
}
