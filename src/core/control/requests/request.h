#ifndef KITH_CONTROL_REQUEST_H
#define KITH_CONTROL_REQUEST_H
/*
 * Dispatches each message that has a `handler` in proto/, after checking its `sender`.
 */
#include "core/control/common/context.h"

struct control;

/* Returns false if src/core/control has no handler for the message. */
bool request_receive(struct control *c, struct turn *t, const struct incoming *in);

#endif
