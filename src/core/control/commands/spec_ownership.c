#include "core/control/commands/spec_ownership.h"

#include "core/control/network/port_claims.h"
#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"
#include "core/wire/text.h"

#include <stdlib.h>

const struct service_spec *spec_ownership_find_spec(const struct apply *request, struct bytes name)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (bytes_equal(request->specs[k].name, name))
            return &request->specs[k];
    }
    return NULL;
}

/* ---- recording ---- */

/* Identifies the author by roles, because a team has many tokens. Empty for an administrator. */
static struct bytes author_of(const struct spec_ownership *ctx)
{
    struct buf text = {0};

    if (authority_allows(ctx->who, ACCESS_PERMISSION_RUN, authority_wildcard(OBJECT_KIND_CLUSTER),
                         /* why= */ NULL))
        return (struct bytes){0};
    for (uint32_t k = 0; k < ctx->who->roles_n; k++)
        buf_printf(&text, "%s" BYTES_FMT, k ? "," : "", BYTES_ARG(ctx->who->roles[k].name));
    struct bytes author = wire_text_sanitize(ctx->mem, text.len ? buf_bytes(&text) : bytes_str("-"),
                                             MESH_SPEC_AUTHOR_MAX);

    buf_deinit(&text);
    return author;
}

/* A new wildcard's claim is never older than that of a name that it covers, even with clock skew. */
static struct ulid new_name_claim(const struct spec_ownership *ctx, struct bytes name)
{
    const struct ingress_claim *at = NULL;
    struct ulid claim = ctx->new_claim;

    while ((at = ingress_claims_next_covered(ctx->catalog, name, at)) != NULL) {
        if (ulid_compare(&at->name_claim, &claim) > 0)
            claim = at->name_claim;
    }
    return claim;
}

static void claim_name(struct spec_ownership *ctx, const struct service *s,
                       struct ingress_route route, struct ingress_name *name)
{
    const struct ingress_claim *existing = ingress_claims_find_own(ctx->catalog, s, route);

    name->author = author_of(ctx);
    if (existing) {
        name->name_claim = existing->name_claim;
        name->path_claim = existing->path_claim;
        if (name->author.len)
            name->author = arena_bytes(ctx->mem, existing->author);
        return;
    }
    const struct ingress_claim *owner = ingress_claims_owner(ctx->catalog, route);

    if (ulid_is_zero(&ctx->new_claim)) /* not the command's id, whose time the client chooses */
        ctx->new_claim = turn_ulid(ctx->turn);
    name->name_claim = owner ? owner->name_claim : new_name_claim(ctx, route.name);
    name->path_claim = ctx->new_claim;
}

static void claim_ingress(struct spec_ownership *ctx, const struct service *s,
                          struct service_spec *spec)
{
    struct buf why = {0};
    bool is_valid = config_rules_check_ingress(&spec->mesh, &why);

    buf_deinit(&why);
    if (!is_valid) /* keep the fault for validation to report */
        return;
    uint32_t count = ingress_names_count(&spec->mesh);
    struct ingress_name *names = arena_array(ctx->mem, count, sizeof(*names));

    for (uint32_t k = 0; k < count; k++) {
        struct ingress_route route = ingress_route_of(spec, k, ctx->mem);

        names[k].host = ingress_names_get(&spec->mesh, k).host;
        if (route.name.len)
            claim_name(ctx, s, route, &names[k]);
    }
    ingress_names_replace(&spec->mesh, names, ctx->mem);
}

static void claim_ports(const struct spec_ownership *ctx, const struct service *s,
                        struct network_spec *network)
{
    if (!network->publish_n)
        return;
    struct published_port *ports = arena_array(ctx->mem, network->publish_n, sizeof(*ports));
    struct port_claims published = port_claims_published(ctx->catalog, s);

    for (uint32_t k = 0; k < network->publish_n; k++) {
        const struct published_port *existing =
            port_claims_find_exact(published, &network->publish[k]);

        ports[k] = network->publish[k];
        ports[k].claimed_ms = existing ? existing->claimed_ms : ctx->turn->wall_us / KITH_MS;
    }
    network->publish = ports;
}

/* Whether the named service is outside the request, and the author has no permission to run it. */
static bool is_foreign(const struct spec_ownership *ctx, const struct apply *request,
                       struct bytes name)
{
    const struct service *s = catalog_find(ctx->catalog, name);

    return !validate_has_permission(ctx->who, ACCESS_PERMISSION_RUN, s ? s->row.name : name) &&
           !spec_ownership_find_spec(request, name);
}

static void mark_foreign(const struct spec_ownership *ctx, const struct apply *request,
                         struct service_spec *spec)
{
    spec->foreign_needs = 0;
    for (uint32_t k = 0; k < spec->needs_n; k++)
        spec->foreign_needs |= (uint64_t)is_foreign(ctx, request, spec->needs[k]) << k;
    if (!spec->mesh.traffic_n)
        return;
    struct mesh_split *shares = arena_array(ctx->mem, spec->mesh.traffic_n, sizeof(*shares));

    for (uint32_t k = 0; k < spec->mesh.traffic_n; k++) {
        shares[k] = spec->mesh.traffic[k];
        shares[k].tag_only = is_foreign(ctx, request, shares[k].tag);
    }
    spec->mesh.traffic = shares;
}

static_assert(SERVICE_SPEC_NEEDS_MAX_ITEMS <= 64, "foreign_needs has a bit for each");

const struct service_spec *spec_ownership_record(struct spec_ownership *ctx,
                                                 const struct service_spec *specs, uint32_t n)
{
    if (!ctx->who || !n)
        return specs;
    struct service_spec *copy = arena_array(ctx->mem, n, sizeof(*copy));

    for (uint32_t k = 0; k < n; k++) {
        const struct service *s = catalog_find_current(ctx->catalog, specs[k].name);

        copy[k] = specs[k];
        claim_ingress(ctx, s, &copy[k]);
        claim_ports(ctx, s, &copy[k].network);
        mark_foreign(ctx, &(struct apply){.specs = specs, .specs_n = n}, &copy[k]);
    }
    return copy;
}

/* ---- checking ---- */

struct requested_route {
    struct ingress_route route;
    const struct service_spec *spec;
    uint32_t index; /* Index among the service's ingress names. */
};

static int compare_routes(const void *a, const void *b)
{
    const struct requested_route *x = a, *y = b;
    int order = bytes_compare(x->route.name, y->route.name);

    order = order ? order : bytes_compare(x->route.path, y->route.path);
    order = order ? order : (int)x->route.match - (int)y->route.match;
    return order ? order : bytes_compare(x->spec->name, y->spec->name);
}

/* Sorted, so that equal routes are neighbours. */
static struct requested_route *list_routes(const struct apply *request, uint32_t *ret_n,
                                           struct arena *mem)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < request->specs_n; k++)
        n += ingress_names_count(&request->specs[k].mesh);
    struct requested_route *all = arena_array(mem, n, sizeof(*all));

    n = 0;
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];

        for (uint32_t i = 0; i < ingress_names_count(&spec->mesh); i++)
            all[n++] = (struct requested_route){ingress_route_of(spec, i, mem), spec, i};
    }
    if (n > 1)
        qsort(all, n, sizeof(*all), compare_routes);
    *ret_n = n;
    return all;
}

/* Returns the name of the service that keeps all[k] from getting its route, or an empty string. */
static struct bytes find_conflicting_service(const struct catalog *c, const struct apply *request,
                                             const struct requested_route *all, uint32_t n,
                                             uint32_t k)
{
    const struct requested_route *w = &all[k];

    if (!w->route.name.len ||
        ingress_claims_find_own(c, catalog_find_current(c, w->spec->name), w->route))
        return (struct bytes){0};
    if (k > 0 && ingress_route_equal(all[k - 1].route, w->route))
        return all[k - 1].spec->name;
    if (k + 1 < n && ingress_route_equal(all[k + 1].route, w->route))
        return all[k + 1].spec->name;
    const struct ingress_claim *owner = ingress_claims_owner(c, w->route);
    struct ulid claim = ingress_names_get(&w->spec->mesh, w->index).name_claim;

    /* An owner that is in the request gives the route up. Otherwise the checks for equal routes above would have
     * matched. */
    if (!owner || validate_is_superseded(c, request, owner->service) ||
        (ulid_equal(&owner->name_claim, &claim) && !ingress_route_equal(owner->route, w->route)))
        return (struct bytes){0};
    return owner->service->row.name;
}

bool spec_ownership_validate(const struct catalog *c, const struct apply *request,
                             struct validate_error *err)
{
    struct arena mem = {0};
    uint32_t n;
    const struct requested_route *all = list_routes(request, &n, &mem);
    struct bytes conflicting = {0};

    for (uint32_t k = 0; k < n && !conflicting.len; k++) {
        struct ingress_route route = all[k].route;

        conflicting = find_conflicting_service(c, request, all, n, k);
        if (!conflicting.len)
            continue;
        err->service = all[k].spec->name;
        buf_printf(
            &err->text,
            "the ingress " BYTES_FMT BYTES_FMT " belongs to the service " BYTES_FMT
            ": choose another name or path, or remove it from that service in the same deploy",
            BYTES_ARG(route.name), BYTES_ARG(route.path.len ? route.path : bytes_str("/")),
            BYTES_ARG(conflicting));
    }
    arena_deinit(&mem);
    return !conflicting.len;
}
