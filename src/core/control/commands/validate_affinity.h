#ifndef KITH_CONTROL_VALIDATE_AFFINITY_H
#define KITH_CONTROL_VALIDATE_AFFINITY_H
/*
 * Checks that affinity (place.with) and anti-affinity (place.not_with) rules can be satisfied at all, however large the
 * cluster. Services that are tied to one host must not have anti-affinity with each other, require conflicting tags, or
 * wait for each other in a cycle.
 */
#include "core/control/commands/validate.h"

/* Checks the request's services, and all others that must share a host with one of them. Returns false with the
 * reason in `err`. */
bool validate_affinity(const struct catalog *c, const struct apply *request,
                       struct validate_error *err);
/* Whether renaming the service to `name` creates a cycle, because a service in its place.with group has that name
 * under place.with. */
bool validate_affinity_closes_cycle(const struct catalog *c, const struct service_spec *spec,
                                    struct bytes name);

#endif
