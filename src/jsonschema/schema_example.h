#ifndef KITH_CALLS_SCHEMA_EXAMPLE_H
#define KITH_CALLS_SCHEMA_EXAMPLE_H
/*
 * Values near the bounds of a schema: most of them it allows, which the caller is to ask. The same stream gives the
 * same ones.
 */
#include "base/rng.h"
#include "jsonschema/json_schema.h"

/* `also`: another schema whose names of members are tried, too. A new reference. */
json_t *schema_example(const struct json_schema *s, const struct json_schema *also,
                       struct rng *rng);

#endif
