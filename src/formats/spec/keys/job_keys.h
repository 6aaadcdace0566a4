#ifndef KITH_SPEC_JOB_KEYS_H
#define KITH_SPEC_JOB_KEYS_H
/* The key `job` of a service document: when it runs. */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* For the table of a service's keys; the field is all of its struct service_spec. */
void job_read(struct schema_context *c, const struct schema_key *key, const struct yaml_node *node,
              void *field);

/* What a job has otherwise than a service that runs all the time, once all keys were read. */
void job_check(struct schema_context *c, struct service_spec *spec,
               const struct yaml_node *document);

extern const struct schema job_schema;

#endif
