#ifndef KITH_CALLS_CALL_GRAPH_H
#define KITH_CALLS_CALL_GRAPH_H
/*
 * Several calls that need each other's results, as one request:
 *
 *     {"calls": [
 *       {"id": "tea", "call": "shop.price", "with": 2},
 *       {"id": "all", "call": "shop.sum", "with": [{"$result": "tea"}, {"$result": "cup", "at": "/net"}]}
 *     ]}
 *
 * A reference is an object with `$result`, anywhere in `with`; nothing else is a reference. {"$literal": VALUE} is
 * VALUE unchanged, whatever it looks like. All dependencies are known before the first call, so a request that could
 * never finish is refused as a whole. A call can be made once the results that it names are available.
 *
 * This module decides which calls are next, and computes the outcome. The caller makes the calls, with any concurrency.
 */
#include "lib/base/buf.h"

#include <jansson.h>

#define CALL_GRAPH_MAX 10000u

struct call_graph;

/* Keeps a reference to the request, which must not change until the graph is freed. Returns NULL if it is invalid,
 * with the call and the error in *why. */
struct call_graph *call_graph_new(const json_t *request, struct buf *why);
void call_graph_free(struct call_graph *g); /* Accepts NULL. */

struct call_step {
    size_t index; /* Index of the call in the request. */
    const char *function;
    const json_t *arguments; /* Valid until the call has ended. */
};

/* Returns each call once, when its arguments are available. Returns false if no call is ready now. */
bool call_graph_next(struct call_graph *g, struct call_step *ret);

/* Record the outcome of a call. call_graph_on_result() takes ownership of `result`. After a failure, the dependent
 * calls are skipped. */
void call_graph_on_result(struct call_graph *g, size_t index, json_t *result);
void call_graph_on_failure(struct call_graph *g, size_t index, const char *why);

bool call_graph_is_finished(const struct call_graph *g); /* nothing is left to do */

/* Returns {"results": {ID: result}, "failed": {ID: reason}, "skipped": {ID: reason}}. Results that another call
 * consumed are omitted, and so are the last two members if empty. */
json_t *call_graph_response(const struct call_graph *g);

#endif
