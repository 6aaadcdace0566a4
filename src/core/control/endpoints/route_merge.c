#include "core/control/endpoints/route_merge.h"

#include "core/wire/ingress_names.h"

/* A route for one host name. */
struct entry {
    struct ingress_name name;
    uint32_t route_index;
    struct route_spec route;
    struct bytes passwords;
    const struct entry *peer; /* the other version's entry for the same requests, or NULL */
};

struct entries {
    struct entry *items;
    uint32_t count;
};

static struct entries list_entries(const struct lookup_mesh *m, struct arena *mem)
{
    uint32_t count = ingress_names_count(&m->spec);
    struct entries all = {arena_array(mem, count + 1, sizeof(*all.items)), count};

    for (uint32_t k = 0; k < count; k++) {
        uint32_t index = ingress_names_route(&m->spec, k);

        all.items[k] = (struct entry){.name = ingress_names_get(&m->spec, k),
                                      .route_index = index,
                                      .route = ingress_routes_get(&m->spec, index)};
        if (index < m->passwords_n)
            all.items[k].passwords = m->passwords[index];
    }
    return all;
}

/* Returns whether every entry has a peer. */
static bool find_peers(struct entries own, struct entries other)
{
    bool all_found = true;

    for (struct entry *a = own.items; a < own.items + own.count; a++) {
        for (const struct entry *b = other.items; b < other.items + other.count && !a->peer; b++) {
            if (ingress_name_equal(a->name.host, b->name.host) &&
                bytes_equal(route_path(&a->route), route_path(&b->route)) &&
                route_match(&a->route) == route_match(&b->route))
                a->peer = b;
        }
        all_found &= a->peer != NULL;
    }
    return all_found;
}

/* ---- one route ---- */

static bool lists_equal(const struct bytes *a, uint32_t a_n, const struct bytes *b, uint32_t b_n)
{
    uint32_t k = 0;

    while (k < a_n && k < b_n && bytes_equal(a[k], b[k]))
        k++;
    return k == a_n && k == b_n;
}

/* Clears the fields that do not affect which requests reach an instance, or in what form. */
static struct route_spec request_rules(struct route_spec r)
{
    r.path = r.certificate = r.basic_auth.realm = r.maintenance.page = (struct bytes){0};
    r.match = PATH_MATCH_SUBTREE;
    r.https_status = r.response_headers_n = 0;
    r.compress = false;
    r.cors = (struct route_cors){0};
    return r;
}

static bool have_same_rules(const struct entry *a, const struct entry *b)
{
    struct route_spec one = request_rules(a->route), other = request_rules(b->route);

    return wire_equal(&route_spec_struct, &one, &other) && bytes_equal(a->passwords, b->passwords);
}

/* Adds the kinds of protection that only `from` has. */
static struct entry add_protection(struct entry e, const struct entry *from)
{
    struct route_spec *r = &e.route;

    if (!r->basic_auth.secret.len && !r->forward_auth.service.len) {
        r->basic_auth = from->route.basic_auth;
        r->forward_auth = from->route.forward_auth;
        e.passwords = from->passwords;
    }
    if (!r->allow_from_n) {
        r->allow_from = from->route.allow_from;
        r->allow_from_n = from->route.allow_from_n;
    }
    if (!r->rate_limit.requests)
        r->rate_limit = from->route.rate_limit;
    if (!r->maintenance.enabled)
        r->maintenance = from->route.maintenance;
    r->no_redirect &= from->route.no_redirect;
    return e;
}

/* ---- all routes ---- */

static bool names_overlap(struct bytes a, struct bytes b)
{
    return ingress_name_equal(a, b) || ingress_name_is_any(a) || ingress_name_is_any(b) ||
           ((ingress_name_is_wildcard(a) || ingress_name_is_wildcard(b)) &&
            ingress_name_equal(ingress_name_parent(a), ingress_name_parent(b)));
}

/* Whether the requests of an omitted route could bypass its rules through a route that stays. */
static bool has_bypass(struct entries all)
{
    for (const struct entry *a = all.items; a < all.items + all.count; a++) {
        for (const struct entry *b = all.items; !a->peer && b < all.items + all.count; b++) {
            if (b->peer && names_overlap(a->name.host, b->name.host) && !have_same_rules(a, b))
                return true;
        }
    }
    return false;
}

static bool have_same_backend(const struct mesh_spec *a, const struct mesh_spec *b)
{
    return b->kind == MESH_KIND_NONE ||
           (a->kind == b->kind && a->http2 == b->http2 && a->https == b->https &&
            (a->require_tls || !b->require_tls) &&
            (!b->allow_n || lists_equal(a->allow, a->allow_n, b->allow, b->allow_n)));
}

/* Joins adjacent entries into routes again. Returns false if that takes too many. */
static bool store_routes(struct lookup_mesh *m, const struct entry *list, uint32_t count,
                         struct arena *mem)
{
    struct ingress_name *names = arena_array(mem, count, sizeof(*names));
    struct route_spec *routes = arena_array(mem, count, sizeof(*routes));
    struct bytes *passwords = arena_array(mem, count, sizeof(*passwords));
    bool access_log = m->spec.access_log;
    uint32_t n = 0;

    for (uint32_t k = 0; k < count; k++) {
        if (!k || list[k].route_index != list[k - 1].route_index ||
            !have_same_rules(&list[k], &list[k - 1])) {
            passwords[n] = list[k].passwords;
            routes[n] = list[k].route;
            routes[n++].names = &names[k];
        }
        names[k] = list[k].name;
        routes[n - 1].names_n++;
    }
    if (n > MESH_SPEC_ROUTES_MAX_ITEMS)
        return false;
    ingress_routes_clear(&m->spec);
    m->spec.access_log = access_log;
    m->spec.routes = routes;
    m->passwords = passwords;
    m->spec.routes_n = m->passwords_n = n;
    return true;
}

enum route_merge_result route_merge(struct lookup_mesh *serving, const struct lookup_mesh *other,
                                    struct arena *mem)
{
    struct entries own = list_entries(serving, mem), theirs = list_entries(other, mem);
    bool keeps_own = find_peers(own, theirs), keeps_theirs = find_peers(theirs, own);

    if (!have_same_backend(&serving->spec, &other->spec) || (!keeps_own && !keeps_theirs) ||
        has_bypass(own) || has_bypass(theirs))
        return ROUTES_CONFLICT;
    struct entry *merged = arena_array(mem, own.count, sizeof(*merged));
    bool is_unchanged = keeps_own;
    uint32_t count = 0;

    for (const struct entry *e = own.items; e < own.items + own.count; e++) {
        if (!e->peer)
            continue;
        struct entry one = add_protection(*e, e->peer), reverse = add_protection(*e->peer, e);

        if (!have_same_rules(&one, &reverse))
            return ROUTES_CONFLICT;
        is_unchanged &= have_same_rules(&one, e);
        merged[count++] = one;
    }
    if (is_unchanged)
        return ROUTES_UNCHANGED;
    return store_routes(serving, merged, count, mem) ? ROUTES_RESTRICTED : ROUTES_CONFLICT;
}
