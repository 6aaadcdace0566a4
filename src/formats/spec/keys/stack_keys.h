#ifndef KITH_SPEC_STACK_KEYS_H
#define KITH_SPEC_STACK_KEYS_H
/*
 * `stack` and `depends_on` of a service file:
 *
 *     service: web
 *     stack: shop                                     its full name is then shop-web
 *     depends_on: [cache]                             or {db: healthy, migrate: completed, cache: started}
 *     depends_on: {db: {condition: healthy, required: false}}
 *
 * In a stack, `service` and `depends_on` have the names within the stack. All other keys have full names.
 */
#include "core/wire/gen/service.h"
#include "formats/spec/schema.h"

/* For schema_key.read, with the service_spec as the field. */
void stack_keys_read_name(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field);
void stack_keys_read_stack(struct schema_context *c, const struct schema_key *key,
                           const struct yaml_node *node, void *field);
void stack_keys_read_depends_on(struct schema_context *c, const struct schema_key *key,
                                const struct yaml_node *node, void *field);

/* Call after all keys are read. Validates the service's name, and expands names within a stack to full names. */
void stack_keys_expand_names(struct schema_context *c, struct service_spec *spec,
                             const struct yaml_node *document);

/* Writes the keys `service`, `stack` and `depends_on`. */
void stack_keys_write(struct buf *out, const struct service_spec *spec);

extern const struct schema stack_dependency_schema;

#endif
