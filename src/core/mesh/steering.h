#ifndef KITH_MESH_STEERING_H
#define KITH_MESH_STEERING_H
/*
 * Computes the weights and limits of endpoints in HAProxy from their recent results. It follows the rules of
 * src/core/balance, as libkith does.
 *
 * With `adaptive`, HAProxy picks the endpoint with the fewest requests in flight for its weight. The weight is the
 * inverse of the latency estimate, a peak EWMA. An idle endpoint would get requests however slow it is, so one that
 * takes three times the usual time has weight 0 until its estimate has decayed (endpoint_stats.h). That applies to at
 * most a third of the endpoints. `response-time` is round robin with weights by latency. The other modes use the
 * registry's weight, or equal weights.
 *
 * In every mode an ejected endpoint has weight 0. It is ejected after consecutive errors, or when it has many more
 * errors than the others. The limit is a third of the endpoints, but at least one, and never the last. Beyond that all
 * are used again, which is called `panic`. Isolated errors do not make an endpoint appear faster, and reduce its weight
 * in proportion to their rate.
 *
 * Limits: an endpoint is overloaded if it has many requests in flight, and its fastest responses take twice as long as
 * under light load. Its concurrency is then limited to what it can handle (Netflix's gradient limits), and requests
 * that find no free slot within 100 ms are refused. This needs `shed_load: true`, because an endpoint that serves only
 * its slow pages looks the same. A limit is removed when completed requests have used less than half of it for
 * STEERING_UNUSED_MS.
 *
 * Retries have a budget (core/balance/budget.h), so that they do not overwhelm a failing service. When it is used up,
 * only connection failures are retried for STEERING_NO_RETRIES_MS.
 *
 * Times are 32-bit milliseconds of any clock, as in src/core/balance.
 */
#include "core/mesh/requests.h"

#define STEERING_EVERY_MS      50    /* minimum interval between updates */
#define STEERING_IDLE_MS       60000 /* updates stop after this long without requests */
#define STEERING_NO_RETRIES_MS 10000
#define STEERING_SATURATED_MS  5000 /* a service counts as saturated for this long after a refusal */
#define STEERING_UNUSED_MS     2000
#define STEERING_LIMIT_INITIAL 20 /* upper bound of an endpoint's first limit */
#define STEERING_LIMIT_MIN     4
#define STEERING_LIMIT_MAX     200

/* Records a completed request. */
void steering_record(struct mesh *m, const struct request *r, uint32_t now_ms);
/* Records `times` failures at an endpoint that were retried elsewhere. HAProxy reports these only in its counters. */
void steering_record_failures(struct mesh_service *s, const struct ulid *server, uint64_t times,
                              uint32_t now_ms);

/* Recomputes weights and limits. `elapsed_ms` is the time since the last call. Returns true while a service is
 * active and needs further calls. */
bool steering_update(struct mesh *m, uint32_t now_ms, uint32_t elapsed_ms);

#endif
