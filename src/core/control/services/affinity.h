#ifndef KITH_CONTROL_AFFINITY_H
#define KITH_CONTROL_AFFINITY_H
/*
 * The affinity rules of services: place.with, not_with, near and not_near.
 *
 * This module has the rules as the specifications state them, and which service names which. placement/colocation.h
 * derives their effect on a host.
 */
#include "core/control/catalog/catalog.h"

#define AFFINITY_GROUP_MAX 32u /* services that `with` ties to one host */

/* The services as they would be if these specifications were applied. */
struct affinity_view {
    const struct catalog *catalog;
    const struct service_spec *applied; /* borrowed; may be none */
    uint32_t applied_n;
};

/* By a present or former name; NULL: there is none. Borrowed as from service_spec(). */
const struct service_spec *affinity_find(const struct affinity_view *v, struct bytes name);

/* Some service of the cluster has a rule. */
bool affinity_is_used(const struct catalog *c);
/* It has a rule, or another has one about it. */
bool affinity_concerns(const struct catalog *c, const struct service *s);
/* It has a rule of this kind about the service with that name. */
bool affinity_says(const struct catalog *c, const struct service_spec *spec,
                   enum affinity_kind kind, struct bytes name);
/* One of the two is `not_with` the other. */
bool affinity_clash(const struct catalog *c, const struct service_spec *a,
                    const struct service_spec *b);

/* The services with a rule about the one of this name, by whichever of its names. */
struct affinity_namers { /* all but `name` zeroed at first */
    struct bytes name;
    struct bytes former;
    const struct mention *at;
    bool begun;
};
/* NULL at the end. */
const struct service *affinity_next_namer(const struct catalog *c, struct affinity_namers *n);

/* A service, those that it is to be `with`, those that these are, and so on. */
struct affinity_group {
    const struct service_spec *members[AFFINITY_GROUP_MAX]; /* itself first */
    uint32_t count;
    bool too_many;
    struct bytes circle; /* a member that is to be with the first; empty: none is */
};
void affinity_group(const struct affinity_view *v, const struct service_spec *spec,
                    struct affinity_group *ret);
bool affinity_group_has(const struct catalog *c, const struct affinity_group *g, struct bytes name);

/* Of two services with a rule between them, the one with the lower rank gets its hosts first: the one that is named,
 * since the other goes by where it is; else the one with fewer slots, which the other could leave no host. */
uint64_t affinity_rank(const struct affinity_view *v, const struct service_spec *spec,
                       uint32_t slots);

#endif
