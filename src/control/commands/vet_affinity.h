#ifndef KITH_CONTROL_VET_AFFINITY_H
#define KITH_CONTROL_VET_AFFINITY_H
/*
 * Whether place.with and place.not_with could be kept by any cluster, however many hosts it had: services that are tied
 * to one host must not shun each other, require tags that no host has together, or wait for each other in a circle.
 */
#include "control/commands/vet.h"

/* Of the request's services, and of all others that are to be with one of them. False: `err` says why not. */
bool vet_affinity(const struct catalog *c, const struct apply *request, struct vet_error *err);
/* Something that the service is to be with is to be with a service of this name, which it is to get. */
bool vet_affinity_closes_circle(const struct catalog *c, const struct service_spec *spec,
                                struct bytes name);

#endif
