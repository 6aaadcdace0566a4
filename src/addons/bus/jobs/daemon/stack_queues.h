#ifndef KITH_BUS_STACK_QUEUES_H
#define KITH_BUS_STACK_QUEUES_H
/* What `kith down` does with a stack's data on the message bus: its declared queues, dead letters and results. */
#include "client/connection/connection.h"

/* Deletes them if `deletes`, and otherwise names the queues that are left with jobs. Call it once the stack's services
 * are gone. Sets *ret_found if the stack had a queue. Returns an exit status, and has reported any error. */
int stack_queues_take_down(struct connection *conn, struct bytes stack, bool deletes,
                           bool *ret_found);

#endif
