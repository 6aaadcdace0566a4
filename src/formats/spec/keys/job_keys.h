#ifndef KITH_SPEC_JOB_KEYS_H
#define KITH_SPEC_JOB_KEYS_H
/* The key `job` of a service document: the job's schedule. */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* A schema_key.read callback. `field` is the struct service_spec. */
void job_read(struct schema_context *c, const struct schema_key *key, const struct yaml_node *node,
              void *field);

/* Call after all keys are read. Refuses keys that do not apply to jobs, and sets a job's `on_exit` and count. */
void job_check(struct schema_context *c, struct service_spec *spec,
               const struct yaml_node *document);

extern const struct schema job_schema;

#endif
