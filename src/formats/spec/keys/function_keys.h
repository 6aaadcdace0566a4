#ifndef KITH_SPEC_FUNCTION_KEYS_H
#define KITH_SPEC_FUNCTION_KEYS_H
/*
 * `functions` and `queues` of a service file: what it serves on the message bus.
 *
 *     run: {function: [/srv/price]}      a program for each call, JSON in, JSON out; exec: one that is a client of NATS
 *     functions:
 *       shop.price:
 *         version: 1.2.0                 default: 1.0.0
 *         about: what an order costs
 *         input: {type: object}          JSON Schema; default: anything
 *         output: {type: number}
 *         pure: true                     or idempotent: true
 *         path: /price                   it is served by HTTP, and belongs to the stack (core/wire/handlers.h)
 *     queues:
 *       mail: {path: /jobs/mail, tries: 3}
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* `field` is the struct service_spec. */
void functions_read(struct schema_context *c, const struct schema_key *key,
                    const struct yaml_node *node, void *field);
void queues_read(struct schema_context *c, const struct schema_key *key,
                 const struct yaml_node *node, void *field);
/* Call after all keys are read. Resolves the ports of paths. Validates `run.function`, wraps its program in `kith-bus
 * functions serve`, and adds the files and the dependency for reaching the message bus. */
void functions_finalize(struct schema_context *c, struct service_spec *spec,
                        const struct yaml_node *document);

void functions_write(struct buf *out, const struct service_spec *s);
/* Returns the index in argv of the program of `run: {function: ...}`, or 0 for other services. */
uint32_t functions_program_index(const struct service_spec *s);

extern const struct schema function_schema, queue_schema;

#endif
