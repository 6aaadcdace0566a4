#include "core/control/commands/validate_mesh.h"

/* Returns the named service's specification as it will be after the request, or NULL. */
static const struct service_spec *find_spec(const struct catalog *c, const struct apply *request,
                                            struct bytes name)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (bytes_equal(request->specs[k].name, name))
            return &request->specs[k];
    }
    const struct service *s = catalog_find(c, name);

    return s && s->row.desired != DESIRED_REMOVED ? service_spec(c, s) : NULL;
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

bool validate_mesh(const struct catalog *c, const struct apply *request,
                   const struct service_spec *spec, struct buf *why)
{
    return (spec->mesh.kind == MESH_KIND_NONE || validate_targets(c, request, spec, why)) &&
           validate_mesh_variables(c, request, spec, spec->needs, spec->needs_n, why) &&
           validate_mesh_variables(c, request, spec, spec->wants, spec->wants_n, why);
}
