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

/* The request stays as it is until then. NULL: *why names the call and what is wrong with it. */
struct call_graph *call_graph_new(const json_t *request, struct buf *why);
void call_graph_free(struct call_graph *g); /* may be given NULL */

struct call_step {
    size_t number; /* of the call, in the order of the request */
    const char *function;
    const json_t *arguments; /* borrowed until it has ended */
};

/* The next call that can be made now; each comes once. False: there is none until another one has ended. */
bool call_graph_next(struct call_graph *g, struct call_step *ret);

/* How a call has ended: with a result, which is taken over, or not; those that wait for it are skipped then. */
void call_graph_done(struct call_graph *g, size_t number, json_t *result);
void call_graph_failed(struct call_graph *g, size_t number, const char *why);

bool call_graph_ended(const struct call_graph *g); /* nothing is left to do */

/* {"results": {ID: what no other call took}, "failed": {ID: why}, "skipped": {ID: why}}; the last two only where there
 * are such. */
json_t *call_graph_answer(const struct call_graph *g);

#endif
