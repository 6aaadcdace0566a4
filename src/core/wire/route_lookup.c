#include "core/wire/route_lookup.h"

#include "core/wire/ingress_names.h"
#include "core/wire/text.h"

#define SHOWN_MAX 64u /* of a name or path in a message */

/* 0 if `host` does not match the name. */
static size_t rank_name(struct bytes host, struct bytes name)
{
    if (ingress_name_equal(host, name))
        return 2 * ROUTE_LOOKUP_NAMED_RANK;
    if (ingress_name_is_wildcard(host) &&
        ingress_name_equal(ingress_name_parent(host), ingress_name_parent(name)))
        return ROUTE_LOOKUP_NAMED_RANK;
    return ingress_name_is_any(host);
}

struct route_choice route_lookup(const struct mesh_spec *mesh, struct bytes name, struct bytes path)
{
    struct route_choice best = {0};

    for (uint32_t i = 0, n = mesh ? ingress_names_count(mesh) : 0; i < n; i++) {
        size_t name_rank = rank_name(ingress_names_get(mesh, i).host, name);

        if (!name_rank)
            continue;
        struct route_spec r = ingress_routes_get(mesh, ingress_names_route(mesh, i));
        size_t rank = name_rank + 2 * route_path(&r).len + (r.match == PATH_MATCH_EXACT);

        if (rank > best.rank && route_path_matches(route_path(&r), route_match(&r), path))
            best = (struct route_choice){rank, r};
    }
    return best;
}

static bool authenticates(const struct route_spec *r)
{
    return r->basic_auth.secret.len || r->forward_auth.service.len;
}

static bool is_weaker(const struct route_spec *next, const struct route_spec *current)
{
    return (authenticates(current) && !authenticates(next)) ||
           (current->allow_from_n && !next->allow_from_n);
}

/* Tries the name and path of each route of `samples`. */
static const char *find_exposed(const struct mesh_spec *samples, const struct mesh_spec *current,
                                const struct mesh_spec *next, struct arena *mem)
{
    for (uint32_t i = 0, n = current->routes_n ? ingress_names_count(samples) : 0; i < n; i++) {
        struct route_spec r = ingress_routes_get(samples, ingress_names_route(samples, i));
        struct bytes name = ingress_names_get(samples, i).host,
                     path = r.path.len ? r.path : bytes_str("/");
        struct route_choice before = route_lookup(current, name, path),
                            after = route_lookup(next, name, path);

        if (after.rank && is_weaker(&after.route, &before.route))
            return arena_printf(mem, BYTES_FMT BYTES_FMT,
                                BYTES_ARG(wire_text_clip(name, SHOWN_MAX)),
                                BYTES_ARG(wire_text_clip(path, SHOWN_MAX)));
    }
    return NULL;
}

const char *route_lookup_exposed(const struct mesh_spec *current, const struct mesh_spec *next,
                                 struct arena *mem)
{
    const char *found = find_exposed(current, current, next, mem);

    return found ? found : find_exposed(next, current, next, mem);
}
