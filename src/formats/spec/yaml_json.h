#ifndef KITH_SPEC_YAML_JSON_H
#define KITH_SPEC_YAML_JSON_H
/*
 * Converts a value to JSON. An unquoted scalar that is a JSON number, true or false has that type. All other scalars
 * are strings.
 */
#include "formats/spec/yaml.h"
#include "lib/base/buf.h"

void yaml_json_write(struct buf *out, const struct yaml_node *node);

#endif
