#ifndef KITH_CONTROL_OPERATION_CALLS_H
#define KITH_CONTROL_OPERATION_CALLS_H
/*
 * Passes the requests of operations to this host's request handlers, and keeps each response until the procedure asks
 * again. Operations therefore get the same validation as clients. Nothing here is stored: after a restart, the
 * procedure repeats its request.
 */
#include "core/control/operations/operation.h"
#include "core/state/turn.h"

struct operation_calls { /* valid when zeroed */
    struct pending_call *first;
    uint64_t last_correlation;
};

void operation_calls_deinit(struct operation_calls *calls);

/* Implements `send` of struct operation, whose `user` is the struct operation_calls. */
struct operation_reply operation_calls_send(struct operation *op, enum wire_kind kind,
                                            const void *request);
/* Takes the responses out of the turn's effects. */
void operation_calls_collect(struct operation_calls *calls, struct turn *t);
/* Whether a change that the operation has requested in an earlier state may still take effect. */
bool operation_calls_has_earlier(const struct operation_calls *calls,
                                 const struct operation_row *row);

#endif
