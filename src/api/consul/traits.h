#ifndef KITH_CONSUL_TRAITS_H
#define KITH_CONSUL_TRAITS_H
/*
 * Service attributes that Consul has and Kith lacks: Weights, EnableTagOverride, TaggedAddresses, and Tags of more than
 * 128 bytes. They are stored in the registration's meta under reserved names, so they are durable and replicated.
 * Clients see them in Consul's fields. The weight applies to lookups and DNS.
 */
#include "api/consul/consul_json.h"
#include "api/consul/consul_render.h"

/* Appends the attributes to ret->meta. Returns 0, or 1 with r->why set. */
int consul_read_traits(struct consul_reader *r, json_t *service, struct register_endpoint *ret);

/* These append members to an open JSON object. `prefix` is "" in a service, and "Service" in a catalog entry. */
void consul_write_weights(struct buf *out, const char *name, const struct consul_instance *inst);
void consul_write_traits(struct buf *out, const char *prefix, const struct consul_instance *inst);

#endif
