#ifndef KITH_CONTROL_BLAME_H
#define KITH_CONTROL_BLAME_H
/*
 * `kith blame service NAME`: what changed a service, in order of time, each with who did it and with the chain of
 * commands that led to it. It is put together from three kinds of rows:
 *
 *   commands     of people, scaling and healing, as long as they are kept; refused ones changed nothing
 *   versions     that were found bad, so that the one before runs again
 *   placements   of the first BLAME_SLOTS slots, with their last changes of host (placement/slot_moves.h)
 *
 * A service that is gone is found by the command that removed it.
 */
#include "control/common/context.h"

#define BLAME_SLOTS 32u

void blame_answer(const struct context *c, struct turn *t, const struct incoming *in);

#endif
