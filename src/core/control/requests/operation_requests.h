#ifndef KITH_CONTROL_OPERATION_REQUESTS_H
#define KITH_CONTROL_OPERATION_REQUESTS_H
/* Handles the messages of proto/operation.toml. */
#include "core/control/operations/operation.h"
#include "core/state/turn.h"

/* Responds with an `operation_list` of this operation, once its row is on disk. */
void operation_requests_respond(struct control *c, struct turn *t, const struct incoming *in,
                                const struct operation_row *row);

#endif
