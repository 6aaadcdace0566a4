#ifndef KITH_SPEC_NETWORK_KEYS_H
#define KITH_SPEC_NETWORK_KEYS_H
/*
 * The key `network` of a service file:
 *
 *     network: private                     or none, or host (the default)
 *     network: {service: vpn}              the namespace of that service's instance on the same host
 *     network:
 *       networks: {front: {}, back: {aliases: [db], internal: true}}     or a list of names
 *       publish: ["8080:80", "127.0.0.1:53:53/udp", {ports: "443:443", local: true}]
 *       links: {database: shop-db}
 *       dns: [9.9.9.9]
 *       dns_search: [example.com]
 *       dns_options: ["ndots:2"]
 *
 * A map means mode private, unless it has `mode` or `service`. Constraints between keys are checked by the cluster
 * (core/control/commands/validate_network.h).
 */
#include "core/wire/gen/network.h"
#include "formats/spec/schema.h"

/* A schema_key.read callback. `field` is the struct network_spec. */
void network_keys_read(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field);
void network_keys_write(struct buf *out, const struct network_spec *spec);

extern const struct schema network_schema;

#endif
