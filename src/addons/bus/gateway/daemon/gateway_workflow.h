#ifndef KITH_GATEWAY_WORKFLOW_H
#define KITH_GATEWAY_WORKFLOW_H
/* Makes the calls of a graph (rpc/call_graph.h), each as gateway_call.h does, and all within one deadline. */
#include "addons/bus/gateway/daemon/gateway_call.h"

/* As gateway_call_start(). The payload is the graph, and `name` and `type` are ignored. A graph with a name that the
 * caller may not use is refused as a whole. Otherwise the outcome is no error: the result lists the failed calls. */
enum gateway_error gateway_workflow_start(struct gateway *g, const struct call_request *request,
                                          struct buf *why);
/* Refuses as gateway_workflow_start() would, but starts nothing. Tells whether all its calls may be repeated. */
enum gateway_error gateway_workflow_check(struct gateway *g, const struct call_request *request,
                                          bool *ret_may_repeat, struct buf *why);

#endif
