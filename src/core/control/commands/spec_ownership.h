#ifndef KITH_CONTROL_SPEC_OWNERSHIP_H
#define KITH_CONTROL_SPEC_OWNERSHIP_H
/*
 * Adds ownership information to a service's specification when a host accepts it, like a mutating admission controller
 * in Kubernetes.
 *
 * Ingress names (catalog/ingress_claims.h) and published ports (network/port_claims.h) are first come, first served. A
 * claim is the ULID or timestamp that records when a service first requested one, and the oldest claim wins a conflict.
 *
 * The specification also records which of the services that it refers to are foreign, meaning that its author may not
 * run them. Hosts use these fields later, when the author's roles are not available.
 */
#include "core/control/commands/validate.h"
#include "core/state/turn.h"

struct spec_ownership {
    const struct catalog *catalog;
    struct turn *turn;
    const struct authority_subject *who; /* Already authorized by access/required_permissions.h. */
    struct arena *mem;
    /* The id for new claims, initially zero. The steps of a batch share it, so that they can share a new name. */
    struct ulid new_claim;
};

/* Returns a copy in mem with the claim fields set. If `who` is NULL, returns `specs` unchanged: a batch got its
 * claims when it was submitted. */
const struct service_spec *spec_ownership_record(struct spec_ownership *ctx,
                                                 const struct service_spec *specs, uint32_t n);

/* Returns false if another service has an ingress name and path that the request claims. */
bool spec_ownership_validate(const struct catalog *c, const struct apply *request,
                             struct validate_error *err);

/* Returns the request's specification with this name, or NULL. */
const struct service_spec *spec_ownership_find_spec(const struct apply *request, struct bytes name);

#endif
