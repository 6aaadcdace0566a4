#ifndef KITH_SPEC_YAML_JSON_H
#define KITH_SPEC_YAML_JSON_H
/* A value as JSON: what stands without quotes and is a number of JSON, true or false is that; all else is text. */
#include "base/buf.h"
#include "spec/yaml.h"

void yaml_json(struct buf *out, const struct yaml_node *node);

#endif
