#ifndef KITH_CALLS_SCHEMA_TEXT_H
#define KITH_CALLS_SCHEMA_TEXT_H
/* Reads a JSON Schema from its text. */
#include "lib/base/buf.h"

struct json_schema;

/* Returns a new schema, or NULL with the reason appended to *why. */
struct json_schema *schema_text_parse(struct bytes text, struct buf *why);
/* On failure, appends the reason to *why. */
bool schema_text_ok(struct bytes text, struct buf *why);

#endif
