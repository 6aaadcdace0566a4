#include "core/control/commands/validate_mesh.h"

#include "core/wire/ingress_names.h"
#include "core/wire/route_loops.h"

/* Returns the named service's specification as it will be after the request, or NULL. */
static const struct service_spec *find_spec(const struct catalog *c, const struct apply *request,
                                            struct bytes name)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (bytes_equal(request->specs[k].name, name))
            return &request->specs[k];
    }
    const struct service *s = catalog_find(c, name);

    return s && s->row.desired != DESIRED_REMOVED ? target_spec(c, s) : NULL;
}

static const char *kind_name(enum mesh_kind kind)
{
    return kind == MESH_KIND_TCP ? "tcp" : "http";
}

/* Returns the named service if it exists and its mesh kind differs from that of `spec`; otherwise NULL. */
static const struct service_spec *find_kind_mismatch(const struct catalog *c,
                                                     const struct apply *request,
                                                     const struct service_spec *spec,
                                                     struct bytes name)
{
    const struct service_spec *other = name.len ? find_spec(c, request, name) : NULL;

    return other && other->mesh.kind != spec->mesh.kind ? other : NULL;
}

static bool validate_targets(const struct catalog *c, const struct apply *request,
                             const struct service_spec *spec, struct buf *why)
{
    const struct mesh_spec *m = &spec->mesh;
    const char *kind = kind_name(m->kind);

    if (m->fallback.len && !find_spec(c, request, m->fallback)) {
        buf_printf(why, "its fallback " BYTES_FMT " is neither in this request nor in the cluster",
                   BYTES_ARG(m->fallback));
        return false;
    }
    if (find_kind_mismatch(c, request, spec, m->fallback)) {
        buf_printf(why, "its fallback " BYTES_FMT " has no `mesh: %s`", BYTES_ARG(m->fallback),
                   kind);
        return false;
    }
    for (uint32_t k = 0; k < m->traffic_n; k++) {
        if (!find_kind_mismatch(c, request, spec, m->traffic[k].tag))
            continue;
        buf_printf(why, "traffic: the service " BYTES_FMT " has no `mesh: %s`",
                   BYTES_ARG(m->traffic[k].tag), kind);
        return false;
    }
    return true;
}

static bool validate_mesh_variables(const struct catalog *c, const struct apply *request,
                                    const struct service_spec *spec, const struct bytes *names,
                                    uint32_t n, struct buf *why)
{
    for (uint32_t k = 0; k < n; k++) {
        const struct service_spec *other = find_spec(c, request, names[k]);

        if (!other || other->mesh.kind != MESH_KIND_NONE ||
            !spec_uses_with_arg(spec, "mesh", names[k]))
            continue;
        buf_printf(why,
                   "${mesh." BYTES_FMT "} leads nowhere: " BYTES_FMT
                   " has no `mesh:`; add it, or use ${endpoint." BYTES_FMT "}",
                   BYTES_ARG(names[k]), BYTES_ARG(names[k]), BYTES_ARG(names[k]));
        return false;
    }
    return true;
}

static bool validate_forward_auth(const struct service_spec *spec,
                                  const struct route_forward_auth *auth,
                                  const struct service_spec *target, struct buf *why)
{
    const struct port_spec *port =
        target ? route_find_port(target, auth->port.len ? auth->port : target->mesh.port) : NULL;
    bool allowed = target && !target->mesh.allow_n;

    for (uint32_t k = 0; target && k < target->mesh.allow_n; k++)
        allowed = allowed || bytes_equal(target->mesh.allow[k], spec->name);
    if (!target)
        buf_printf(why, "ingress.forward_auth: there is no service " BYTES_FMT,
                   BYTES_ARG(auth->service));
    else if (!port || target->mesh.kind != MESH_KIND_HTTP ||
             !bytes_equal(port->name, target->mesh.port))
        buf_printf(why,
                   "ingress.forward_auth: " BYTES_FMT
                   " must declare that port, and have `mesh: http` on it",
                   BYTES_ARG(auth->service));
    else if (!allowed)
        buf_printf(why, "ingress.forward_auth: add " BYTES_FMT " to `allow` of " BYTES_FMT,
                   BYTES_ARG(spec->name), BYTES_ARG(auth->service));
    else
        return true;
    return false;
}

struct owner_search {
    const struct catalog *catalog;
    const struct apply *request;
};

static const struct mesh_spec *find_route_owner(const void *arg, struct bytes name,
                                                struct bytes path)
{
    const struct owner_search *search = arg;
    const struct ingress_claim *owner =
        ingress_claims_owner(search->catalog, (struct ingress_route){name, path, PATH_MATCH_EXACT});

    if (!owner || validate_is_superseded(search->catalog, search->request, owner->service))
        return NULL;
    const struct service_spec *spec = target_spec(search->catalog, owner->service);

    return spec ? &spec->mesh : NULL;
}

static bool validate_routes(const struct catalog *c, const struct apply *request,
                            const struct service_spec *spec, struct buf *why)
{
    for (uint32_t k = 0; k < spec->mesh.routes_n; k++) {
        const struct route_spec *r = &spec->mesh.routes[k];
        const struct port_spec *port = route_find_port(spec, r->port);

        if (r->port.len && !(port && bytes_equal(port->name, r->port))) {
            buf_str(why, "ingress.port must be the name of one of the service's ports");
            return false;
        }
        if (r->forward_auth.service.len &&
            !validate_forward_auth(spec, &r->forward_auth,
                                   find_spec(c, request, r->forward_auth.service), why))
            return false;
    }
    struct route_problem loop =
        route_loops_check(&spec->mesh, find_route_owner, &(struct owner_search){c, request});

    if (loop.key)
        buf_printf(why, "ingress.%s: %s", loop.key, loop.text);
    return !loop.key;
}

bool validate_mesh(const struct catalog *c, const struct apply *request,
                   const struct service_spec *spec, struct buf *why)
{
    return (spec->mesh.kind == MESH_KIND_NONE || validate_targets(c, request, spec, why)) &&
           validate_routes(c, request, spec, why) &&
           validate_mesh_variables(c, request, spec, spec->needs, spec->needs_n, why) &&
           validate_mesh_variables(c, request, spec, spec->wants, spec->wants_n, why);
}
