#ifndef KITH_VIEW_YAML_H
#define KITH_VIEW_YAML_H
/*
 * Writes JSON values as YAML 1.2: block style for objects and arrays, and every string in double quotes with JSON's
 * escapes, which YAML also accepts. No string can be read back as another type.
 */
#include "lib/base/buf.h"

#include <jansson.h>

/* indent: blanks before each line. Ends with a newline. */
void view_yaml_write(struct buf *out, const json_t *value, size_t indent);

/* A value as JSON text, safe for a terminal; flags as of jansson. Reals get ten digits, so read a user's
 * value with lib/jsonschema/json_exact.h. */
void view_json_write(struct buf *out, const json_t *value, size_t flags);

/* A new JSON string. Bytes that are not UTF-8, as in a file's name, become U+FFFD. */
json_t *view_json_text(struct bytes text);

#endif
