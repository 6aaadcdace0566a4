#ifndef KITH_MESH_CANARIES_H
#define KITH_MESH_CANARIES_H
/*
 * Canaries of a service (`traffic:`): a percentage of its requests goes to another version. A canary that performs
 * badly compared with the others is withdrawn on this host, and gets no requests until `traffic:` changes:
 *
 *   errors    many more than the others (canary_analysis.h)
 *   latency   its mean over at least CANARY_REQUESTS requests exceeds CANARY_SLOWER times the others' mean plus
 *             CANARY_SLOWER_US. Each sample is capped at CANARY_SLOWEST times the typical latency
 */
#include "core/mesh/requests.h"

#define CANARY_REQUESTS  20u
#define CANARY_SLOWER    3u
#define CANARY_SLOWER_US 10000u
#define CANARY_SLOWEST   10u

/* Counts a completed request for the canary that served it, or for the baseline. */
void canaries_record(struct mesh_service *s, const struct request *r);
/* Withdraws each canary that performs badly. */
void canaries_evaluate(struct mesh_service *s);
/* True if the first canary has had enough requests to be evaluated, and no canary is withdrawn. */
bool canaries_is_healthy(const struct mesh_service *s);
/* Decays the counters at the end of a window (arm_decay()). */
void canaries_decay(struct mesh_service *s);

#endif
