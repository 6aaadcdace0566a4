#ifndef KITH_CONTROL_ISOLATED_SPEC_H
#define KITH_CONTROL_ISOLATED_SPEC_H
/*
 * Makes the copy of a service that a failover drill (drill.h) or a rehearsal (operations/rehearsal.h) runs. It has the
 * data and the passwords of production, so it must neither reach what production does, nor be reached in its place.
 *
 * The copy has KITH_DRILL=1, networks of its own, which are internal in a stack, and no ingress, published ports,
 * exports, backups or standby copies. The caller replaces its stack and its volumes.
 */
#include "core/control/commands/rewrite_references.h"

/* `copies` maps the name of each service that is copied to one that starts with `prefix`. The result is entirely in
 * copies->mem. */
struct service_spec isolated_spec_make(const struct service_spec *from,
                                       const struct name_mapping *copies, struct bytes prefix);

#endif
