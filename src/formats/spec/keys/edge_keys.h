#ifndef KITH_SPEC_EDGE_KEYS_H
#define KITH_SPEC_EDGE_KEYS_H
/*
 * `needs` and `wants` of a service file. A dependency may specify what happens when it is lost:
 *
 *     needs: [db, queue]
 *     needs: {db: restart, queue: stop}
 *     needs: [db, {queue: stop}]
 */
#include "core/wire/gen/service.h"
#include "formats/spec/schema.h"

/* For schema_key.read, with the service_spec as the field. */
void edge_keys_read_needs(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field);
void edge_keys_read_wants(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field);

/* Returns the service name of an item of `needs`, as a text node with its position. */
struct yaml_node edge_keys_get_name(const struct yaml_node *needs, const struct yaml_node *item);

void edge_keys_write_needs(struct buf *out, const struct service_spec *spec);

#endif
