#ifndef KITH_CONSUL_CONSUL_PEERS_H
#define KITH_CONSUL_CONSUL_PEERS_H
/*
 * Other clusters as Consul's clients see them: datacenters. The directory has a remote service as SERVICE@CLUSTER, and
 * the cluster itself as @CLUSTER. With ?dc=CLUSTER or ?peer=CLUSTER they appear under their own names. Without such a
 * parameter they are hidden.
 */
#include "api/http/exchange.h"

/* Returns the cluster of a remote service. Empty for a local service. */
struct bytes consul_cluster_of(const struct dir_service *s);
/* The service's name without @CLUSTER, and its datacenter. */
struct bytes consul_base_name(const struct dir_service *s);
struct bytes consul_datacenter(const struct hub *hub, const struct dir_service *s);

/* Returns the cluster that ?dc or ?peer selects. Empty for the local cluster. */
struct bytes consul_wanted_cluster(const struct exchange *x);
bool consul_knows_cluster(struct exchange *x, struct bytes cluster);
/* True if the cluster is known and the route supports remote clusters. Then rewrites the path's service name to
 * SERVICE@CLUSTER. */
bool consul_route_to_cluster(struct exchange *x, struct bytes cluster);

/* Writes the members of catalog/services for a remote cluster. */
void consul_write_remote_services(struct exchange *x, struct bytes cluster,
                                  void (*write)(struct buf *out, struct bytes name,
                                                struct bytes tags));

#endif
