#include "core/wire/route_loops.h"

#include "core/wire/ingress_names.h"
#include "core/wire/route_lookup.h"

#define HOPS_MAX 20 /* as in browsers */

static struct bytes redirected_path(const struct route_redirect *r, struct bytes path,
                                    struct arena *mem)
{
    struct bytes to = route_url_split(r->url).path;
    size_t len = 0;

    while (len < to.len && to.data[len] != '?' && to.data[len] != '#')
        len++;
    if (!r->keep_path)
        return len ? bytes_of(to.data, len) : bytes_str("/");
    to.len = len - (len && to.data[len - 1] == '/');
    return bytes_str(arena_printf(mem, BYTES_FMT BYTES_FMT, BYTES_ARG(to), BYTES_ARG(path)));
}

static bool is_endless(const struct mesh_spec *mesh, const struct route_spec *r, struct bytes name,
                       route_loops_lookup *lookup, const void *arg)
{
    struct route_redirect redirect = r->redirect_to;
    struct bytes path = r->path.len ? r->path : bytes_str("/");
    struct arena mem = {0};
    int hops = 0;

    for (; redirect.url.len && !redirect.regex.len && hops <= HOPS_MAX; hops++) {
        struct bytes host = route_url_split(redirect.url).host;

        name = ingress_name_normalize(host.len ? host : name, &mem);
        path = redirected_path(&redirect, path, &mem);
        struct route_choice own = route_lookup(mesh, name, path),
                            other =
                                route_lookup(lookup ? lookup(arg, name, path) : NULL, name, path);
        struct route_choice best = other.rank > own.rank ? other : own;

        /* The usual target of a route for all names is a name of another stack, which may not be known here. */
        if (best.rank < ROUTE_LOOKUP_NAMED_RANK && host.len)
            break;
        redirect = best.route.redirect_to;
    }
    arena_deinit(&mem);
    return hops > HOPS_MAX;
}

struct route_problem route_loops_check(const struct mesh_spec *mesh, route_loops_lookup *lookup,
                                       const void *arg)
{
    for (uint32_t i = 0; i < mesh->routes_n; i++) {
        const struct route_spec *r = &mesh->routes[i];

        for (uint32_t k = 0; k < r->names_n; k++) {
            if (is_endless(mesh, r, r->names[k].host, lookup, arg))
                return (struct route_problem){
                    "redirect_to",
                    "the redirects form a loop: change the target, or narrow the route with `match: exact`",
                    i};
        }
    }
    return (struct route_problem){0};
}
