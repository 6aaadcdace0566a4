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

/* For the table of a service's keys; the field is all of its struct service_spec. */
void scale_read(struct schema_context *c, const struct schema_key *key,
                const struct yaml_node *node, void *field);

/* Once all keys were read: it begins with as few as there may be. */
void scale_check(struct schema_context *c, struct service_spec *spec,
                 const struct yaml_node *document);

/* As a service file has it, in place of its count. */
void scale_write(struct buf *out, const struct scale_spec *s);

extern const struct schema scale_schema;

#endif
