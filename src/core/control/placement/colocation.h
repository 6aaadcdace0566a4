#ifndef KITH_CONTROL_COLOCATION_H
#define KITH_CONTROL_COLOCATION_H
/*
 * How the other services on a host affect the one that is being placed (services/affinity.h).
 *
 * `with` and `not_with` rule a host out; `near` and `not_near` count like a preferred tag. Rules are symmetric: a
 * service avoids the hosts of a service that has anti-affinity with it, and prefers the hosts of one that has affinity
 * with it. A service that another must be `with` also prefers the hosts where that one could follow.
 *
 * Two coordinators may choose the same host concurrently. The host has the final decision (host/admission.h).
 */
#include "core/control/placement/ranking.h"

/* Called by ranking_select_service(). Sets `conflict` and `blockers` of each host, adds to its `preferences`, and sets
 * t->awaits_other. */
void colocation_apply_rules(struct ranking *t, const struct catalog *c, const struct service *s);

/* For dry runs: assumes that an instance of `spec` is on `node`. Borrows `spec`. */
void colocation_assume(struct ranking *t, const struct service_spec *spec, const struct ulid *node);

/* Prints why the `place` rules exclude hosts: "h1 (and 2 more) has no cache, ...; h4 lacks a tag ...". */
void colocation_print_hosts(struct buf *out, const struct catalog *c, const struct ranking *t);
/* Prints a conflict, to follow a host's name: "has no cache, which place.with names". */
void colocation_print(struct buf *out, const struct affinity_exclusion *o);

#endif
