#ifndef KITH_SPEC_PEERING_KEYS_H
#define KITH_SPEC_PEERING_KEYS_H
/*
 * The keys of a service document that refer to other clusters, by their local names (`kith bridge ls`):
 *
 *     export: us                     that cluster may discover the service; or [us, eu], "*" for all,
 *                                    {to: [us], ports: [http]}
 *     failover: us                   that cluster's service of the same name serves while this one is down; or [us, eu]
 *                                    for the first that has endpoints, `near` for the nearest, {to: [us], when: busy}
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* schema_key.read callbacks. `field` is the struct remote_spec, which holds the export and failover settings. */
void peering_keys_read_export(struct schema_context *c, const struct schema_key *key,
                              const struct yaml_node *node, void *field);
void peering_keys_read_failover(struct schema_context *c, const struct schema_key *key,
                                const struct yaml_node *node, void *field);

/* Call after all keys are read. Checks that the exported ports exist. */
void peering_keys_check(struct schema_context *c, const struct service_spec *spec,
                        const struct yaml_node *document);

/* Writes these keys in service file syntax. */
void peering_keys_write(struct buf *out, const struct remote_spec *peering);

extern const struct schema export_schema;
extern const struct schema failover_schema;

#endif
