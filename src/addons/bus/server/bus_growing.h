#ifndef KITH_BUS_GROWING_H
#define KITH_BUS_GROWING_H
/*
 * While the message bus grows from one server to three, its streams are closed, and then exist only as files in one
 * directory. A KV key of the cluster records this from the first step to the last, even if the command is interrupted.
 * The key explains why streams are missing, and keeps a run with another directory from continuing without them.
 *
 * Its value is the id of the run, a space, and the directory's location for users to read.
 */
#include "core/control/services/bus.h" /* BUS_GROWING_KEY */

struct connection;

/* Returns the value, in conn->mem; empty if the bus is not growing, or if that is unknown. Reports no errors. */
struct bytes bus_growing_read(struct connection *conn);
struct bytes bus_growing_id(struct bytes value);
struct bytes bus_growing_location(struct bytes value);
void bus_growing_warn(struct bytes value); /* Warns of missing streams, unless `value` is empty. */

#endif
