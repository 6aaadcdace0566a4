#ifndef KITH_CALLS_JSON_SCHEMA_H
#define KITH_CALLS_JSON_SCHEMA_H
/*
 * JSON Schema validation on jansson values, for draft 7 and 2020-12 (json-schema.org), each as specified. `format` and
 * `content...` are annotations only, as both drafts allow. Nothing is fetched: a reference must point into the schema
 * itself, or to the two drafts' own schemas.
 *
 * Untrusted input is bounded. A schema has at most JSON_SCHEMA_NODES parts, and no cycle of references that never
 * descends into the value. Validating a value takes at most JSON_SCHEMA_STEPS steps, each of which applies a part of
 * the schema to a part of the value. A value that needs more is refused, with a message that says so.
 */
#include "lib/base/buf.h"

#include <jansson.h>

#define JSON_SCHEMA_NODES 20000u
#define JSON_SCHEMA_DEPTH 1000u
#define JSON_SCHEMA_STEPS 2000000u

struct json_schema;

enum json_schema_draft { JSON_SCHEMA_2020_12, JSON_SCHEMA_DRAFT_7 };

/* Compiles a schema. `draft` applies if it has no `$schema`. On error, returns NULL and appends the location and the
 * reason to *why. */
struct json_schema *json_schema_new(const json_t *schema, enum json_schema_draft draft,
                                    struct buf *why);
void json_schema_free(struct json_schema *s); /* accepts NULL */

/* Validates a value. On failure, appends the location in the value and the violated rule to *why, which may be NULL. */
bool json_schema_accepts(const struct json_schema *s, const json_t *value, struct buf *why);

#endif
