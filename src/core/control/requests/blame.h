#ifndef KITH_CONTROL_BLAME_H
#define KITH_CONTROL_BLAME_H
/*
 * `kith service blame NAME`: the changes to a service in chronological order, each with its author and the chain of
 * commands that caused it. The list is built from three kinds of rows:
 *
 *   commands     of users, autoscaling and auto-remediation, while they are retained; refused ones changed nothing
 *   versions     that were found bad and rolled back
 *   placements   of the first BLAME_SLOTS slots, with their last changes of host (placement/slot_moves.h)
 *
 * A removed service is found through the command that removed it.
 */
#include "core/control/common/context.h"

#define BLAME_SLOTS 32u

void handle_get_blame(const struct context *c, struct turn *t, const struct incoming *in);

#endif
