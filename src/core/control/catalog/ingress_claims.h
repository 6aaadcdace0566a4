#ifndef KITH_CONTROL_INGRESS_CLAIMS_H
#define KITH_CONTROL_INGRESS_CLAIMS_H
/*
 * Decides which service gets the requests for an ingress host name and path when several services ask for it. A claim
 * is one service's request for one such route. Every host computes the same result from the specifications alone,
 * whatever order they arrived in.
 *
 * A claim carries two time-ordered ids (commands/spec_ownership.h). The oldest `name_claim` owns the name with all of
 * its paths, and services that share a name by paths have the same `name_claim`. Among those services, the oldest
 * `path_claim` gets a path. Earlier releases wrote neither id: their claims count as the oldest, and are ordered as
 * HAProxy's rules were.
 *
 * A wildcard matches one label. A request goes to an exact name first, so a new wildcard takes over no existing name.
 * An exact name loses to a wildcard with an older `name_claim`. If the wildcard's owner permitted the name, both have
 * the same `name_claim`.
 *
 * A stopped service keeps its claim. A change costs O(log claims), and a service discovery update for each service of
 * that name, or of the names that a wildcard covers.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/tree.h"

struct catalog;
struct ingress_claims;
struct service;

struct ingress_route {
    struct bytes name; /* lower case, without a trailing dot; empty if there is no ingress */
    struct bytes path; /* of a subtree: without trailing slashes, so empty for / */
    enum path_match match;
};

/* A service's request for one route. `name_claim` and `path_claim` are ULIDs, so the lower is the older. */
struct ingress_claim {
    const struct service *service;
    struct ingress_route route;
    struct ulid name_claim, path_claim;
    uint32_t index;                   /* among the names of the service */
    struct bytes author, certificate; /* as in mesh_spec */
    struct bytes tie_breaker;         /* orders otherwise equal claims */
    TREE_ENTRY(ingress_claim) by_route, by_service;
};

/* Returns the route of one of the specification's names (core/wire/ingress_names.h). It borrows from `mem` and
 * `spec`. */
struct ingress_route ingress_route_of(const struct service_spec *spec, uint32_t index,
                                      struct arena *mem);
bool ingress_route_equal(struct ingress_route a, struct ingress_route b);

/* Replaces the service's claims. If `spec` is NULL, it claims nothing. */
void ingress_claims_set(struct catalog *c, const struct service *s,
                        const struct service_spec *spec);
/* Queues lookup updates for all services on the ingress names of `s`, because the winner may have changed. */
void ingress_claims_republish(const struct catalog *c, const struct service *s);
void ingress_claims_free(struct ingress_claims *all);

/* The following functions return NULL if there is no such claim. Results are valid until a row of a service changes. */

/* Returns the claim of `s` on this route, if it has the same `name_claim` as the name's owner. `s` may be NULL. */
const struct ingress_claim *ingress_claims_find_own(const struct catalog *c,
                                                    const struct service *s,
                                                    struct ingress_route route);
/* Returns the claim that currently gets the route's requests or, if no path covers the route, the oldest claim on
 * its name. */
const struct ingress_claim *ingress_claims_owner(const struct catalog *c,
                                                 struct ingress_route route);
/* Returns the claim that beats the claim of `s` on its name number `index`. */
const struct ingress_claim *ingress_claims_winner(const struct catalog *c, const struct service *s,
                                                  uint32_t index);

/* Iterates over the names that get requests, returning one claim for each. Pass NULL to start. */
const struct ingress_claim *ingress_claims_next_name(const struct catalog *c,
                                                     const struct ingress_claim *after);
/* Returns the first claim on this normalized name, unless an older wildcard takes its requests. */
const struct ingress_claim *ingress_claims_find_name(const struct catalog *c, struct bytes name);
/* Returns the next claim after `after` that shares its name. */
const struct ingress_claim *ingress_claims_next_sharer(const struct catalog *c,
                                                       const struct ingress_claim *after);
/* Iterates over the exact names that a wildcard covers, returning one claim for each. Returns NULL if the name is
 * not a wildcard. */
const struct ingress_claim *ingress_claims_next_covered(const struct catalog *c,
                                                        struct bytes wildcard,
                                                        const struct ingress_claim *after);
/* Whether a service names a secret as its certificate. */
bool ingress_claims_have_certificates(const struct catalog *c);

#endif
