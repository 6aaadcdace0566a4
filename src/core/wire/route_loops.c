#include "core/wire/route_loops.h"

#include "core/wire/ingress_names.h"

#define HOPS_MAX        20    /* as in browsers */
#define EXACT_NAME_RANK 4096u /* above that of any path */

struct candidate {
    size_t rank;
    struct route_redirect redirect;
};

static void find_better_route(struct candidate *best, const struct mesh_spec *mesh,
                              struct bytes name, struct bytes path)
{
    for (uint32_t i = 0, n = mesh ? ingress_names_count(mesh) : 0; i < n; i++) {
        struct bytes host = ingress_names_get(mesh, i).host;
        bool exact = ingress_name_equal(host, name);

        if (!exact && !(ingress_name_is_wildcard(host) &&
                        ingress_name_equal(ingress_name_parent(host), ingress_name_parent(name))))
            continue;
        struct route_spec r = ingress_routes_get(mesh, ingress_names_route(mesh, i));
        size_t rank =
            (exact ? EXACT_NAME_RANK : 1) + 2 * route_path(&r).len + (r.match == PATH_MATCH_EXACT);

        if (rank > best->rank && route_path_matches(route_path(&r), route_match(&r), path))
            *best = (struct candidate){rank, r.redirect_to};
    }
}

size_t route_loops_rank(const struct mesh_spec *mesh, struct bytes name, struct bytes path)
{
    struct candidate best = {0};

    find_better_route(&best, mesh, name, path);
    return best.rank;
}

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
    struct candidate at = {.redirect = r->redirect_to};
    struct bytes path = r->path.len ? r->path : bytes_str("/");
    struct arena mem = {0};
    int hops = 0;

    for (; at.redirect.url.len && !at.redirect.regex.len && hops <= HOPS_MAX; hops++) {
        struct bytes host = route_url_split(at.redirect.url).host;

        name = ingress_name_normalize(host.len ? host : name, &mem);
        path = redirected_path(&at.redirect, path, &mem);
        at = (struct candidate){0};
        find_better_route(&at, mesh, name, path);
        find_better_route(&at, lookup ? lookup(arg, name, path) : NULL, name, path);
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
