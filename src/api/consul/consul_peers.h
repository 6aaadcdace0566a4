#ifndef KITH_CONSUL_CONSUL_PEERS_H
#define KITH_CONSUL_CONSUL_PEERS_H
/*
 * Other clusters as Consul's clients see them: datacenters. The directory has a remote service as SERVICE@CLUSTER, and
 * the cluster itself as @CLUSTER. With ?dc=CLUSTER or ?peer=CLUSTER they appear under their own names. Without such a
 * parameter they are hidden.
 */
#include "api/http/exchange.h"

/* Whose service it is; empty: this cluster's. */
struct bytes consul_cluster(const struct dir_service *s);
/* What it is called there, and the datacenter that it is in. */
struct bytes consul_own_name(const struct dir_service *s);
struct bytes consul_datacenter(const struct hub *hub, const struct dir_service *s);

/* What the request says; empty: this cluster. */
struct bytes consul_wanted_cluster(const struct exchange *x);
bool consul_knows_cluster(struct exchange *x, struct bytes cluster);
/* The request is about a cluster that there is, and one that can be answered for it: from now on its service is the one
 * there. */
bool consul_targets_peer(struct exchange *x, struct bytes cluster);

/* catalog/services of another cluster. */
void consul_peer_services(struct exchange *x, struct bytes cluster,
                          void (*write)(struct buf *out, struct bytes name, struct bytes tags));

#endif
