#ifndef KITH_CONTROL_AFFINITY_H
#define KITH_CONTROL_AFFINITY_H
/*
 * The affinity rules of services: place.with, not_with, near and not_near.
 *
 * This module queries the rules in the specifications, and finds the services that refer to a given service.
 * placement/colocation.h derives the effect of the rules on a host.
 */
#include "core/control/catalog/catalog.h"

#define AFFINITY_GROUP_MAX 32u /* max services that `with` ties to one host */

/* The services as they would be if these specifications were applied. */
struct affinity_view {
    const struct catalog *catalog;
    const struct service_spec *applied; /* borrowed; may be empty */
    uint32_t applied_n;
};

/* Finds a specification by the service's current or previous name; NULL if there is none. The result is borrowed, as
 * from target_spec(). */
const struct service_spec *affinity_find(const struct affinity_view *v, struct bytes name);

/* Whether any service in the cluster has an affinity rule. */
bool affinity_is_used(const struct catalog *c);
/* Whether the service has a rule, or is the target of one. */
bool affinity_concerns(const struct catalog *c, const struct service *s);
/* Whether `spec` has a rule of this kind that targets the service `name`. */
bool affinity_has_rule(const struct catalog *c, const struct service_spec *spec,
                       enum affinity_kind kind, struct bytes name);
/* Whether either service has a `not_with` rule against the other. */
bool affinity_has_conflict(const struct catalog *c, const struct service_spec *a,
                           const struct service_spec *b);

/* Iterator over the services whose rules target the service `name`, under any of its names. */
struct affinity_referrers { /* initialize `name` and zero the rest */
    struct bytes name;
    struct bytes previous_name;
    const struct name_ref *at;
    bool started;
};
/* NULL at the end. */
const struct service *affinity_next_referrer(const struct catalog *c,
                                             struct affinity_referrers *it);

/* A service and the transitive closure of its `with` rules. */
struct affinity_group {
    const struct service_spec *members[AFFINITY_GROUP_MAX]; /* the root service comes first */
    uint32_t count;
    bool too_many;
    struct bytes cycle; /* a member whose rule points back to the root; empty if none */
};
void affinity_collect_group(const struct affinity_view *v, const struct service_spec *spec,
                            struct affinity_group *ret);
bool affinity_group_has(const struct catalog *c, const struct affinity_group *g, struct bytes name);

/* The placement order of services with a rule between them: the lower rank is placed first. The target of a rule
 * ranks lower, because the other service depends on its location. Otherwise the service with fewer slots ranks
 * lower, because the larger service could leave no host for it. */
uint64_t affinity_rank(const struct affinity_view *v, const struct service_spec *spec,
                       uint32_t slots);

#endif
