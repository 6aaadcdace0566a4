#include "core/control/catalog/ingress_claims.h"

#include "core/control/catalog/catalog.h"
#include "core/wire/ingress_names.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

/* A wildcard sorts directly before the names that it covers. */
static int compare_names(struct bytes a, struct bytes b)
{
    int order = bytes_compare(ingress_name_parent(a), ingress_name_parent(b));

    order = order ? order : (int)ingress_name_is_wildcard(b) - (int)ingress_name_is_wildcard(a);
    return order ? order : bytes_compare(a, b);
}

static int compare_routes(const struct ingress_claim *a, const struct ingress_claim *b)
{
    int order = compare_names(a->route.name, b->route.name);

    order = order ? order : ulid_compare(&a->name_claim, &b->name_claim);
    order = order ? order : bytes_compare(a->route.path, b->route.path);
    order = order ? order : (int)a->route.match - (int)b->route.match;
    order = order ? order : ulid_compare(&a->path_claim, &b->path_claim);
    return order ? order : bytes_compare(a->tie_breaker, b->tie_breaker);
}

static int compare_services(const struct ingress_claim *a, const struct ingress_claim *b)
{
    int order = ulid_compare(&a->service->id, &b->service->id);

    return order ? order : (a->index > b->index) - (a->index < b->index);
}

TREE_DEFINE(route_tree, ingress_claim, by_route, compare_routes)
TREE_DEFINE(claimant_tree, ingress_claim, by_service, compare_services)

struct ingress_claims {
    struct route_tree routes;
    struct claimant_tree claimants;
    uint32_t certificates_n; /* number of claims that name a certificate */
};

struct ingress_route ingress_route_of(const struct service_spec *spec, uint32_t index,
                                      struct arena *mem)
{
    if (index >= ingress_names_count(&spec->mesh) || spec->mesh.kind != MESH_KIND_HTTP)
        return (struct ingress_route){0};
    struct route_spec r = ingress_routes_get(&spec->mesh, ingress_names_route(&spec->mesh, index));

    return (struct ingress_route){
        ingress_name_normalize(ingress_names_get(&spec->mesh, index).host, mem), route_path(&r),
        route_match(&r)};
}

bool ingress_route_equal(struct ingress_route a, struct ingress_route b)
{
    return bytes_equal(a.name, b.name) && bytes_equal(a.path, b.path) && a.match == b.match;
}

/* ---- the index ---- */

static struct ingress_claim *claim_of(const struct catalog *c, const struct service *s,
                                      uint32_t index)
{
    struct ingress_claim key = {.service = s, .index = index};

    return c->ingress && s ? TREE_FIND(claimant_tree, &c->ingress->claimants, &key) : NULL;
}

/* Returns the first claim on `name`, starting at `at`. Skips aliases: services that lost their name to another
 * service. */
static struct ingress_claim *skip_aliases(const struct catalog *c, struct ingress_claim *at,
                                          struct bytes name)
{
    while (at && bytes_equal(at->route.name, name) && service_is_alias(c, at->service))
        at = TREE_NEXT(route_tree, /* tree= */ NULL, at);
    return at && bytes_equal(at->route.name, name) ? at : NULL;
}

static struct ingress_claim *first_claim_from(const struct catalog *c, struct ingress_claim key)
{
    return c->ingress
               ? skip_aliases(c, TREE_FROM(route_tree, &c->ingress->routes, &key), key.route.name)
               : NULL;
}

static struct ingress_claim *first_claim_on(const struct catalog *c, struct bytes name)
{
    return first_claim_from(c, (struct ingress_claim){.route.name = name});
}

static struct ingress_claim *next_claim(const struct catalog *c, struct ingress_claim *at)
{
    return skip_aliases(c, TREE_NEXT(route_tree, /* tree= */ NULL, at), at->route.name);
}

/* Returns the first claim on a name other than `skipped`, starting at `at`. Skips aliases. */
static struct ingress_claim *skip_to_next_name(const struct catalog *c, struct ingress_claim *at,
                                               struct bytes skipped)
{
    while (at && (bytes_equal(at->route.name, skipped) || service_is_alias(c, at->service)))
        at = TREE_NEXT(route_tree, /* tree= */ NULL, at);
    return at;
}

static struct ingress_claim *cast_away_const(const struct ingress_claim *claim)
{
    return (struct ingress_claim *)(uintptr_t)claim;
}

const struct ingress_claim *ingress_claims_next_covered(const struct catalog *c,
                                                        struct bytes wildcard,
                                                        const struct ingress_claim *after)
{
    if (!c->ingress || !ingress_name_is_wildcard(wildcard))
        return NULL;
    const struct ingress_claim *at =
        after ? skip_to_next_name(c, cast_away_const(after), after->route.name)
              : skip_to_next_name(c,
                                  TREE_FROM(route_tree, &c->ingress->routes,
                                            &(struct ingress_claim){.route.name = wildcard}),
                                  wildcard);

    return at && bytes_equal(ingress_name_parent(at->route.name), ingress_name_parent(wildcard))
               ? at
               : NULL;
}

static void republish_services(const struct catalog *c, struct bytes name)
{
    for (struct ingress_claim *at = first_claim_on(c, name); at; at = next_claim(c, at))
        lookup_changes_add_name(c->lookup_changes, at->service->row.name);
}

static void republish_name(const struct catalog *c, struct bytes name)
{
    republish_services(c, name);
    for (const struct ingress_claim *at = NULL;
         (at = ingress_claims_next_covered(c, name, at)) != NULL;)
        republish_services(c, at->route.name);
}

void ingress_claims_republish(const struct catalog *c, const struct service *s)
{
    const struct ingress_claim *own;

    for (uint32_t i = 0; (own = claim_of(c, s, i)) != NULL; i++)
        republish_name(c, own->route.name);
}

static struct bytes copy_to(uint8_t **at, struct bytes text)
{
    if (text.len)
        memcpy(*at, text.data, text.len);
    *at += text.len;
    return bytes_of(*at - text.len, text.len);
}

/* Allocates the claim and its strings in one block. Returns NULL if the specification has no name at `index`.
 * `position` is its place among the claims of the service. */
static struct ingress_claim *claim_new(const struct service *s, const struct service_spec *spec,
                                       uint32_t index, uint32_t position)
{
    struct arena mem = {0};
    struct ingress_route route = ingress_route_of(spec, index, &mem);
    struct ingress_claim *claim = NULL;

    if (route.name.len) {
        struct ingress_name name = ingress_names_get(&spec->mesh, index);
        struct route_spec r =
            ingress_routes_get(&spec->mesh, ingress_names_route(&spec->mesh, index));
        /* Earlier releases matched the name without a dot, then the longer path as written, then the first service. */
        struct bytes rank = bytes_str(arena_printf(
            &mem, "%03zu %03zu " BYTES_FMT " %s %u", name.host.len, MESH_SPEC_PATH_MAX - r.path.len,
            BYTES_ARG(s->row.name), ulid_text(&s->id).s, (unsigned)position));

        claim = mem_alloc(sizeof(*claim) + route.name.len + route.path.len + rank.len +
                          name.author.len + r.certificate.len);
        uint8_t *texts = (uint8_t *)(claim + 1);

        *claim = (struct ingress_claim){.service = s,
                                        .index = position,
                                        .name_claim = name.name_claim,
                                        .path_claim = name.path_claim};
        claim->route.name = copy_to(&texts, route.name);
        claim->route.path = copy_to(&texts, route.path);
        claim->route.match = route.match;
        claim->tie_breaker = copy_to(&texts, rank);
        claim->author = copy_to(&texts, name.author);
        claim->certificate = copy_to(&texts, r.certificate);
    }
    arena_deinit(&mem);
    return claim;
}

/* `old` and `claim` may be NULL. Takes ownership of `claim`. */
static void replace_claim(struct catalog *c, struct ingress_claim *old, struct ingress_claim *claim)
{
    if (old && claim && compare_routes(old, claim) == 0 &&
        bytes_equal(old->author, claim->author) &&
        bytes_equal(old->certificate, claim->certificate)) {
        mem_free(claim);
        return;
    }
    if (old) {
        TREE_REMOVE(route_tree, &c->ingress->routes, old);
        TREE_REMOVE(claimant_tree, &c->ingress->claimants, old);
        assert(!old->certificate.len || c->ingress->certificates_n > 0);
        c->ingress->certificates_n -= old->certificate.len > 0;
        republish_name(c, old->route.name);
        mem_free(old);
    }
    if (!claim)
        return;
    if (!c->ingress)
        c->ingress = mem_alloc(sizeof(*c->ingress));
    TREE_INSERT(route_tree, &c->ingress->routes, claim);
    TREE_INSERT(claimant_tree, &c->ingress->claimants, claim);
    c->ingress->certificates_n += claim->certificate.len > 0;
    republish_name(c, claim->route.name);
}

static bool is_claimed_before(const struct catalog *c, const struct ingress_claim *claim)
{
    for (uint32_t i = 0; i < claim->index; i++) {
        const struct ingress_claim *earlier = claim_of(c, claim->service, i);

        if (earlier && ingress_route_equal(earlier->route, claim->route))
            return true;
    }
    return false;
}

void ingress_claims_set(struct catalog *c, const struct service *s, const struct service_spec *spec)
{
    const struct service_spec *target = spec && s->transition ? target_spec(c, s) : NULL;
    struct ingress_claim *claim;
    uint32_t count = 0;

    while (spec && (claim = claim_new(s, spec, count, count)) != NULL)
        replace_claim(c, claim_of(c, s, count++), claim);
    /* The target's routes are reserved, and get their certificates, before it serves. */
    for (uint32_t i = 0; target && (claim = claim_new(s, target, i, count)) != NULL; i++) {
        if (is_claimed_before(c, claim))
            mem_free(claim);
        else
            replace_claim(c, claim_of(c, s, count++), claim);
    }
    while ((claim = claim_of(c, s, count++)) != NULL)
        replace_claim(c, claim, /* claim= */ NULL);
}

bool ingress_claims_have_certificates(const struct catalog *c)
{
    return c->ingress && c->ingress->certificates_n;
}

void ingress_claims_free(struct ingress_claims *all)
{
    struct ingress_claim *claim, *following;

    if (!all)
        return;
    TREE_FOREACH_SAFE(claim, route_tree, &all->routes, following)
    {
        TREE_REMOVE(route_tree, &all->routes, claim);
        mem_free(claim);
    }
    mem_free(all);
}

/* ---- conflict resolution ---- */

static bool shares_name(const struct ingress_claim *a, const struct ingress_claim *b)
{
    return a && b && ulid_equal(&a->name_claim, &b->name_claim);
}

/* The first claim on the name, or on its wildcard if that is older. */
static struct ingress_claim *find_oldest_claim(const struct catalog *c, struct bytes name)
{
    struct bytes parent = ingress_name_parent(name);
    struct ingress_claim *exact = first_claim_on(c, name), *wildcard = NULL;
    uint8_t text[MESH_SPEC_HOST_MAX + 2] = {'*', '.'};

    if (parent.len && parent.len <= MESH_SPEC_HOST_MAX) {
        memcpy(text + 2, parent.data, parent.len);
        wildcard = first_claim_on(c, bytes_of(text, parent.len + 2));
    }
    return wildcard && (!exact || ulid_compare(&wildcard->name_claim, &exact->name_claim) < 0)
               ? wildcard
               : exact;
}

const struct ingress_claim *ingress_claims_find_own(const struct catalog *c,
                                                    const struct service *s,
                                                    struct ingress_route route)
{
    const struct ingress_claim *own;

    for (uint32_t i = 0; (own = claim_of(c, s, i)) != NULL; i++) {
        if (ingress_route_equal(own->route, route))
            return shares_name(own, find_oldest_claim(c, route.name)) ? own : NULL;
    }
    return NULL;
}

/* Orders the routes of one path by the requests that they match. */
static int narrowness(enum path_match match)
{
    return match == PATH_MATCH_PREFIX ? 0 : match == PATH_MATCH_SUBTREE ? 1 : 2;
}

static bool is_narrower(struct ingress_route a, struct ingress_route b)
{
    return a.path.len != b.path.len ? a.path.len > b.path.len
                                    : narrowness(a.match) > narrowness(b.match);
}

/* Whether `route` matches every path that `inner` does. */
static bool route_covers(struct ingress_route route, struct ingress_route inner)
{
    return route_path_matches(route.path, route.match, inner.path) && !is_narrower(route, inner);
}

const struct ingress_claim *ingress_claims_owner(const struct catalog *c,
                                                 struct ingress_route route)
{
    struct ingress_claim *oldest = find_oldest_claim(c, route.name);
    const struct ingress_claim *longest = NULL;

    for (struct ingress_claim *at = oldest; shares_name(at, oldest); at = next_claim(c, at)) {
        if (route_covers(at->route, route) && (!longest || is_narrower(at->route, longest->route)))
            longest = at;
        if (ulid_compare(&at->path_claim, &oldest->path_claim) < 0)
            oldest = at;
    }
    return longest ? longest : oldest;
}

const struct ingress_claim *ingress_claims_winner(const struct catalog *c, const struct service *s,
                                                  uint32_t index)
{
    const struct ingress_claim *own = claim_of(c, s, index);

    if (!own)
        return NULL;
    if (!ingress_claims_find_own(c, s, own->route))
        return ingress_claims_owner(c, own->route);
    const struct ingress_claim *best = first_claim_from(
        c, (struct ingress_claim){.route = own->route, .name_claim = own->name_claim});

    return best == own ? NULL : best;
}

/* ---- the names that get requests ---- */

const struct ingress_claim *ingress_claims_find_name(const struct catalog *c, struct bytes name)
{
    const struct ingress_claim *oldest = find_oldest_claim(c, name);

    return oldest && bytes_equal(oldest->route.name, name) ? oldest : NULL;
}

const struct ingress_claim *ingress_claims_next_name(const struct catalog *c,
                                                     const struct ingress_claim *after)
{
    if (!c->ingress)
        return NULL;
    struct ingress_claim *at =
        after
            ? skip_to_next_name(c, cast_away_const(after), after->route.name)
            : skip_to_next_name(c, TREE_FIRST(route_tree, &c->ingress->routes), (struct bytes){0});

    while (at && find_oldest_claim(c, at->route.name) != at)
        at = skip_to_next_name(c, at, at->route.name);
    return at;
}

const struct ingress_claim *ingress_claims_next_sharer(const struct catalog *c,
                                                       const struct ingress_claim *after)
{
    const struct ingress_claim *at = next_claim(c, cast_away_const(after));

    return shares_name(at, after) ? at : NULL;
}
