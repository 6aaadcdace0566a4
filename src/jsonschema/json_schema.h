#ifndef KITH_CALLS_JSON_SCHEMA_H
#define KITH_CALLS_JSON_SCHEMA_H
/*
 * JSON Schema over jansson: draft 7, and 2020-12 (json-schema.org), each as its specification has it. `format` and
 * `content...` are remarks, as both allow. Nothing is ever fetched: references lead into the schema itself, or to the
 * two drafts' own.
 *
 * What others send is bounded: a schema has at most JSON_SCHEMA_NODES parts and no circle of references that never goes
 * into the value, and looking at a value takes at most JSON_SCHEMA_STEPS, each a part of the schema on a part of the
 * value. One that takes more is refused, and the message says so.
 */
#include "base/buf.h"

#include <jansson.h>

#define JSON_SCHEMA_NODES 20000u
#define JSON_SCHEMA_DEPTH 1000u
#define JSON_SCHEMA_STEPS 2000000u

struct json_schema;

enum json_schema_draft { JSON_SCHEMA_2020_12, JSON_SCHEMA_DRAFT_7 };

/* `draft`: where `$schema` does not say it. NULL: *why names the place in the schema and what is wrong there. */
struct json_schema *json_schema_new(const json_t *schema, enum json_schema_draft draft,
                                    struct buf *why);
void json_schema_free(struct json_schema *s); /* may be given NULL */

/* Whether it allows the value. False: *why, which may be NULL, names the place in the value and the rule. */
bool json_schema_takes(const struct json_schema *s, const json_t *value, struct buf *why);

#endif
