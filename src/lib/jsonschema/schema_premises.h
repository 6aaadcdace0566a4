#ifndef KITH_JSONSCHEMA_SCHEMA_PREMISES_H
#define KITH_JSONSCHEMA_SCHEMA_PREMISES_H
/*
 * All constraints of a schema's old version on one value: its own rules, those that it refers to, and those of allOf.
 * From these premises, schema_change.c proves that the new version accepts every value that the old one did. Missing a
 * constraint can make a proof fail, but never makes it wrong.
 */
#include "lib/jsonschema/schema_parts.h"

#define SCHEMA_PREMISES_MAX 16

struct schema_premises {
    const json_t *all[SCHEMA_PREMISES_MAX];
    size_t n;
    unsigned split;     /* bit i: the anyOf or oneOf of all[i] has been split into cases */
    bool unsatisfiable; /* no value satisfies the constraints */
};

void schema_premises_add(const struct json_schema *old, struct schema_premises *premises,
                         const json_t *subschema);

/* Returns whether the constraints imply a rule of the new schema, without descending into subschemas. */
bool schema_premises_imply(const struct schema_premises *premises, const struct schema_node *node,
                           const struct schema_rule *r);

#endif
