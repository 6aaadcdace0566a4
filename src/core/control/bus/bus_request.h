#ifndef KITH_CONTROL_BUS_REQUEST_H
#define KITH_CONTROL_BUS_REQUEST_H
/* Handles get_bus: the location of the message bus, and what an operator needs to connect to it. */
#include "core/control/common/context.h"

void handle_get_bus(const struct context *c, struct turn *t, const struct incoming *in);
/* Sends the `bus` response with the credentials of `user`, or without credentials if `user` is empty. `revision`
 * identifies a token holder's current permissions, and is otherwise empty. */
void bus_send_details(const struct context *c, struct turn *t, const struct incoming *in,
                      struct bytes user, struct bytes revision);

#endif
