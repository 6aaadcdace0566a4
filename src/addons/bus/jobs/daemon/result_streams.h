#ifndef KITH_BUS_RESULT_STREAMS_H
#define KITH_BUS_RESULT_STREAMS_H
/* Creates the stream of an owner's results (queue_stream.h) when it is needed. Any container may submit work, so the
 * declarations do not tell which owners there are. The keeper deletes the streams that are no longer used. */
#include "addons/bus/gateway/daemon/gateway.h"

/* Returns whether the stream existed recently. If not, starts to create it, and sets *ret_refusal to why the servers
 * refused the last attempt, or to NULL. That text is borrowed until the loop's next turn. */
bool result_streams_ensure(struct gateway *g, struct bytes owner, const char **ret_refusal);
/* Call when the stream has not responded. */
void result_streams_recreate(struct gateway *g, struct bytes owner);

#endif
