#ifndef KITH_CONSUL_ABROAD_H
#define KITH_CONSUL_ABROAD_H
/*
 * Other clusters as Consul's clients see them: datacenters. A service of one is in the directory as
 * SERVICE@CLUSTER, the cluster itself as @CLUSTER; with ?dc=CLUSTER, or ?peer=CLUSTER, they have the names that
 * they have there. Without it nobody sees them.
 */
#include "http/exchange.h"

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
bool consul_goes_abroad(struct exchange *x, struct bytes cluster);

/* catalog/services of another cluster. */
void consul_services_abroad(struct exchange *x, struct bytes cluster,
                            void (*write)(struct buf *out, struct bytes name, struct bytes tags));

#endif
