#ifndef KITH_CMD_BUS_GROWING_H
#define KITH_CMD_BUS_GROWING_H
/*
 * While the message bus grows its streams are closed, and then only in the files of one folder. A key of the cluster
 * says so from the first step to the last, also when the command is interrupted: it explains why streams are missing,
 * and keeps a growth with another folder from going on without them.
 *
 * Its value is the id of the growth, a blank, and where the folder is, for people.
 */
#include "cmd/kith/kith.h"
#include "control/catalog/bus.h" /* BUS_GROWING_KEY */

/* The value, in k->mem. Empty: the bus does not grow, or that cannot be found out. It says nothing. */
struct bytes bus_growing_read(struct kith *k);
struct bytes bus_growing_id(struct bytes value);
struct bytes bus_growing_place(struct bytes value);
void bus_growing_warn(struct bytes value); /* that streams are missing, unless it is empty */

#endif
