#ifndef KITH_SPEC_SCALE_KEYS_H
#define KITH_SPEC_SCALE_KEYS_H
/*
 * The key `scale` of a service document: autoscaling by load.
 *
 *     scale: {min: 1, max: 10, by: cpu}     or requests, or latency (with an sla); default: cpu
 *             strict: true                  more headroom, for services whose callers wait for them
 *             at_once: 20                   concurrent requests per instance; default: 1
 *             cpu: {min: 0.1, max: 2}       an instance's resource request follows its usage within these bounds;
 *             memory: {min: 64MiB, max: 1GiB}   by default resources.cpu and .memory stay fixed
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* A schema_key.read callback. `field` is the struct service_spec. */
void scale_read(struct schema_context *c, const struct schema_key *key,
                const struct yaml_node *node, void *field);

/* Call after all keys are read. Checks the constraints between keys, and sets the initial count to `min`, or to 1 if
 * `min` is 0. */
void scale_check(struct schema_context *c, struct service_spec *spec,
                 const struct yaml_node *document);

/* Writes the key in service file syntax. It replaces `count`. */
void scale_write(struct buf *out, const struct scale_spec *s);

extern const struct schema scale_schema;

#endif
