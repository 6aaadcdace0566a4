#ifndef KITH_CONTROL_COLOCATION_H
#define KITH_CONTROL_COLOCATION_H
/*
 * What the other services on a host mean for the one that is being placed (catalog/affinity.h).
 *
 * `with` and `not_with` rule a host out; `near` and `not_near` count as a preferred tag does. Rules hold from both
 * sides: whom another service shuns does not go to its hosts, and whom it wants beside it prefers them. One that
 * another is to be `with` also prefers the hosts that this one could follow it to.
 *
 * Two coordinators may choose one host at the same moment. The host has the last word (host/admission.h).
 */
#include "control/placement/rank.h"

/* For tally_service(): sets `objection` and `shunned` of each host, adds to `liked`, and sets `awaits`. */
void colocation_count(struct tally *t, const struct catalog *c, const struct service *s);

/* For what is only thought through: one of this service would be on that host. The specification is borrowed. */
void colocation_suppose(struct tally *t, const struct service_spec *spec, const struct ulid *node);

/* Why `place` rules hosts out, for those that it does: "h1 (and 2 more) has no cache, ...; h4 lacks a tag ...". */
void colocation_print_hosts(struct buf *out, const struct catalog *c, const struct tally *t);
/* As the end of a sentence about the host: "has no cache, which place.with names". */
void colocation_print(struct buf *out, const struct objection *o);

#endif
