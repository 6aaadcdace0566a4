#ifndef KITH_BUS_JOB_ROUTES_H
#define KITH_BUS_JOB_ROUTES_H
/* The routes (gateway_routes.h) that store work, and respond with 202 and its id once it is on disk. Each returns an
 * error with its reason in *why, or returns GATEWAY_OK and sees to the response. */
#include "addons/bus/gateway/daemon/gateway_call.h"
#include "addons/bus/gateway/daemon/gateway_http.h"

enum gateway_error job_routes_post_queue(struct gateway *g, struct http_exchange *x,
                                         struct bytes name, struct buf *why);
enum gateway_error job_routes_post_publish(struct gateway *g, struct http_exchange *x,
                                           struct bytes topic, struct buf *why);

/* Whether the request has `Prefer: respond-async` (RFC 7240). */
bool job_routes_is_async(const struct http_exchange *x);
/* Stores a call or a workflow. Its deadline starts when it is made. */
enum gateway_error job_routes_store_call(struct gateway *g, struct http_exchange *x,
                                         const struct call_request *call, bool is_workflow,
                                         struct buf *why);

#endif
