#ifndef KITH_MESH_MESH_TRAFFIC_H
#define KITH_MESH_MESH_TRAFFIC_H
/* Counts a service's requests for /metrics, separately for the ingress and for calls from other services. */
#include "core/mesh/requests.h"

/* `lines` is 1 plus the log lines missing before this one, or 0 for a late line that was counted as missing. */
void mesh_traffic_record(struct mesh_service_stats *stats, const struct request *r, uint32_t lines);
/* Lines that are still missing count as lost. */
void mesh_traffic_end_window(struct mesh_service_stats *stats);
/* Fills in one item for each origin that has had requests, and returns their number. They borrow from `s`. */
uint32_t mesh_traffic_list(struct mesh_traffic ret[2], const struct mesh_service *s);

#endif
