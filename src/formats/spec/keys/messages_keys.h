#ifndef KITH_SPEC_MESSAGES_KEYS_H
#define KITH_SPEC_MESSAGES_KEYS_H
/*
 * The key `messages` of a service document: what the service may do on the message bus.
 *
 *     messages: {publish: [orders.new], subscribe: [orders.>], streams: [ORDERS]}
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* A schema_key.read callback. `field` is the struct bus_spec. */
void messages_read(struct schema_context *c, const struct schema_key *key,
                   const struct yaml_node *node, void *field);

/* Validates ${messages.WHAT}. core/control/services/bus.h lists the variables. */
void messages_check_variable(struct schema_context *c, const struct service_spec *spec,
                             struct bytes what, struct spec_at at);

/* Writes the key in service file syntax. */
void messages_write(struct buf *out, const struct bus_spec *s);

extern const struct schema messages_schema;

#endif
