#ifndef KITH_CALLS_SCHEMA_EXAMPLE_H
#define KITH_CALLS_SCHEMA_EXAMPLE_H
/*
 * Generates values near the bounds of a schema. Most of them are valid, but the caller has to check that. The same
 * random generator state gives the same values.
 */
#include "lib/base/rng.h"
#include "lib/jsonschema/json_schema.h"

/* Returns a new reference. Also tries the property names of the schema `other`. */
json_t *schema_example_generate(const struct json_schema *s, const struct json_schema *other,
                                struct rng *rng);

#endif
