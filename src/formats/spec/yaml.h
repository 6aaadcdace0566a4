#ifndef KITH_SPEC_YAML_H
#define KITH_SPEC_YAML_H
/*
 * Parses YAML into a tree of nodes that record their positions. It uses libfyaml's event parser but its own tree,
 * because every use here needs the same limits and restrictions:
 *
 * - UTF-8 only, no control characters; at most YAML_MAX_BYTES, YAML_MAX_NODES, YAML_MAX_DEPTH.
 * - A key is a string, and is unique in its map.
 * - No anchors, aliases or tags. Files this small do not need them, and aliases can expand a page of text into a
 *   gigabyte of values.
 *
 * Scalars remain strings, whether quoted or not: 1.10 is "1.10" until a schema asks for a number. Only an unquoted
 * empty value, ~ or null is YAML_NULL.
 */
#include "formats/spec/errors.h"

#define YAML_MAX_BYTES (1024 * 1024)
#define YAML_MAX_NODES 100000
#define YAML_MAX_ITEMS 1024 /* in one map or list */
#define YAML_MAX_DEPTH 16

enum yaml_kind { YAML_NULL, YAML_TEXT, YAML_LIST, YAML_MAP };

struct yaml_node {
    enum yaml_kind kind;
    struct spec_at at;
    struct bytes text; /* YAML_TEXT: without NUL bytes */
    bool block;        /* YAML_TEXT: over several lines, so that columns inside mean nothing */
    bool plain;        /* YAML_TEXT: without quotes, so that it may be a number */
    struct bytes key;  /* in a map: the key that this is the value of */
    struct spec_at key_at;
    struct yaml_node *items; /* of a map or list, in the order of the text */
    struct yaml_node *next;  /* in the parent's items, or the next document */
    uint32_t count;          /* of items */
};

/* Its documents in a row (NULL when there is none, as in an empty file), in `mem`. 0, or SPEC_BAD:
 * the errors say why. */
int yaml_parse(struct yaml_node **ret, struct bytes text, struct arena *mem,
               struct spec_errors *errors);

const char *yaml_kind_name(enum yaml_kind kind); /* "text", "a list", ... */

/* The value of a key; NULL when it is not there. */
const struct yaml_node *yaml_get(const struct yaml_node *map, const char *key);

#endif
