#ifndef KITH_CONTROL_INGRESS_CLAIMS_H
#define KITH_CONTROL_INGRESS_CLAIMS_H
/*
 * Which service gets the requests for an ingress name and path. Every host computes the same answer from the
 * specifications alone, whatever order they arrived in.
 *
 * Services that share a name by paths have the same `name_claim` (commands/spec_claims.h). The oldest `name_claim`
 * owns the name with all of its paths. Among its services, the oldest `path_claim` gets a path. Earlier releases wrote
 * neither: their claims are the oldest, and are ordered as HAProxy's rules were.
 *
 * A wildcard stands for one label. A request goes to an exact name first, so a wildcard takes no name from anybody. An
 * exact name loses to a wildcard with an older `name_claim`; one that its owner has permitted has the same.
 *
 * A stopped service keeps its claim. A change costs O(log claims), and a lookup change for each service of that name,
 * or of the names that a wildcard covers.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/tree.h"

struct catalog;
struct ingress_claims;
struct service;

struct ingress_route {
    struct bytes name; /* in lower case, without a last dot; empty: no ingress */
    struct bytes path; /* without last slashes, so empty for / */
};

struct ingress_claim {
    const struct service *service;
    struct ingress_route route;
    struct ulid name_claim, path_claim;
    uint32_t index;                   /* among the names of the service */
    struct bytes author, certificate; /* as in mesh_spec */
    struct bytes rank;                /* decides between equal claims */
    TREE_ENTRY(ingress_claim) by_route, by_service;
};

/* Of one of its names (core/wire/ingress_names.h). In mem and `spec`. */
struct ingress_route ingress_route_of(const struct service_spec *spec, uint32_t index,
                                      struct arena *mem);
bool ingress_route_equal(struct ingress_route a, struct ingress_route b);

/* `spec` NULL: the service claims nothing. */
void ingress_claims_set(struct catalog *c, const struct service *s,
                        const struct service_spec *spec);
/* Another service may win its name now. */
void ingress_claims_touch(const struct catalog *c, const struct service *s);
void ingress_claims_free(struct ingress_claims *all);

/* The results are borrowed until a row of a service changes. NULL: there is none. */

/* The claim of `s`, which may be NULL, if it is for this route and shares the name with its owner. */
const struct ingress_claim *ingress_claims_kept(const struct catalog *c, const struct service *s,
                                                struct ingress_route route);
/* The claim that gets the requests for this route now. If no path covers the route: the oldest claim on its name. */
const struct ingress_claim *ingress_claims_owner(const struct catalog *c,
                                                 struct ingress_route route);
/* The claim to which that of `s` for one of its names has lost. */
const struct ingress_claim *ingress_claims_winner(const struct catalog *c, const struct service *s,
                                                  uint32_t index);

/* One claim of each name that gets requests. `after` NULL: the first. */
const struct ingress_claim *ingress_claims_next_name(const struct catalog *c,
                                                     const struct ingress_claim *after);
/* The same for a name in the form of a route. */
const struct ingress_claim *ingress_claims_find_name(const struct catalog *c, struct bytes name);
/* From there on, the other claims that share the name. */
const struct ingress_claim *ingress_claims_next_sharer(const struct catalog *c,
                                                       const struct ingress_claim *after);
/* One claim of each exact name that a wildcard covers. None for a name that is no wildcard. */
const struct ingress_claim *ingress_claims_next_covered(const struct catalog *c,
                                                        struct bytes wildcard,
                                                        const struct ingress_claim *after);
/* Whether a service names a secret as its certificate. */
bool ingress_claims_have_certificates(const struct catalog *c);

#endif
