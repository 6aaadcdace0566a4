#ifndef KITH_SPEC_CHECK_KEYS_H
#define KITH_SPEC_CHECK_KEYS_H
/* `check`, `startup` and `liveness` of a service file, which all have the same keys. */
#include "core/wire/gen/service.h"
#include "formats/spec/schema.h"

extern const struct schema check_schema;

/* Returns the defaults of `startup`: those of `check`, but with 60 allowed failures (one minute). */
struct check_spec check_keys_startup_defaults(void);

/* For schema_key.read, with the service_spec as the field. */
void check_keys_read_startup(struct schema_context *c, const struct schema_key *key,
                             const struct yaml_node *node, void *field);
void check_keys_read_liveness(struct schema_context *c, const struct schema_key *key,
                              const struct yaml_node *node, void *field);
/* Reports that `readiness`, the Kubernetes name, is called `check` here. */
void check_keys_refuse_readiness(struct schema_context *c, const struct schema_key *key,
                                 const struct yaml_node *node, void *field);

#endif
