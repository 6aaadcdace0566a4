#ifndef KITH_CONTROL_VALIDATE_AFFINITY_H
#define KITH_CONTROL_VALIDATE_AFFINITY_H
/*
 * Checks that place.with and place.not_with can be satisfied by a cluster of any size. Services that are tied to one
 * host must not have anti-affinity with each other, require conflicting tags, or wait for each other in a cycle.
 */
#include "core/control/commands/validate.h"

/* Of the request's services, and of all others that are to be with one of them. False: `err` says why not. */
bool validate_affinity(const struct catalog *c, const struct apply *request,
                       struct validate_error *err);
/* Something that the service is to be with is to be with a service of this name, which it is to get. */
bool validate_affinity_closes_cycle(const struct catalog *c, const struct service_spec *spec,
                                    struct bytes name);

#endif
