#ifndef KITH_VIEW_YAML_H
#define KITH_VIEW_YAML_H
/*
 * Writes JSON values as YAML 1.2: block style for objects and arrays, and every string in double quotes with JSON's
 * escapes, which YAML also accepts. No string can be read back as another type.
 */
#include "lib/base/buf.h"

#include <jansson.h>

/* `indent` is the number of spaces before each line. The output ends with a newline. */
void view_yaml_write(struct buf *out, const json_t *value, size_t indent);

/* Writes JSON that is safe for a terminal, with jansson's dump flags. Reals get ten digits, so parse a user's value
 * with lib/jsonschema/json_exact.h to preserve it. */
void view_json_write(struct buf *out, const json_t *value, size_t flags);

/* A new JSON string. Bytes that are not UTF-8, as in a file's name, become U+FFFD. */
json_t *view_json_text(struct bytes text);

#endif
