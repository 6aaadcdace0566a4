#ifndef KITH_SPEC_COPY_KEYS_H
#define KITH_SPEC_COPY_KEYS_H
/* Standby copies and snapshots in a service file: `data: {copies: 1, every: 10s, max_loss: 1m, failover:
 * automatic}`. */
#include "core/wire/gen/service.h"
#include "formats/spec/schema.h"

void copy_keys_read(struct schema_context *c, const struct yaml_node *map,
                    struct service_spec *spec);

extern const struct schema data_schema;

#endif
