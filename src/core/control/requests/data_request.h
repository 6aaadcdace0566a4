#ifndef KITH_CONTROL_DATA_REQUEST_H
#define KITH_CONTROL_DATA_REQUEST_H
/* Handles get_data: lists the data directories of a service's slots, as their hosts report them. A lineage is the id
 * of one such directory's contents; a slot that starts again empty gets a new lineage. */
#include "core/control/common/context.h"

void handle_get_data(struct context *c, struct turn *t, const struct incoming *in);

#endif
