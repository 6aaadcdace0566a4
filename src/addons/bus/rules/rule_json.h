#ifndef KITH_RULES_RULE_JSON_H
#define KITH_RULES_RULE_JSON_H
/*
 * A JSON (RFC 8259) parser for rules. It reads a message once, from start to end, and only the requested fields become
 * values. The rest is only checked to be well formed. Values nest at most JSON_DEPTH_MAX deep. The time is proportional
 * to the length of the text, and for names to the number of requested fields. UTF-8 is not validated.
 */
#include "addons/bus/rules/rule_value.h"
#include "lib/base/arena.h"

#define JSON_DEPTH_MAX  64
#define JSON_FIELDS_MAX 64 /* Requested fields per message. */
#define JSON_NAMES_MAX  8  /* order.lines.0 has three */

struct json_field {
    struct bytes names[JSON_NAMES_MAX]; /* Member names, or list indexes from 0. */
    uint32_t names_n;                   /* 0 for metadata such as @time, which the parser skips. */
};

/* Sets values[i] to the value of fields[i], or to null if it is missing. Of duplicate members, the last wins.
 * Returns false, with all values null, if the text is not JSON. Strings point into `text` or `mem`. */
bool json_pick_fields(struct value *values, const struct json_field *fields, size_t n,
                      struct bytes text, struct arena *mem);

/* Parses the value at the start of `text`. Returns its length including surrounding whitespace, or 0 if it is
 * invalid. */
size_t json_parse_value(struct value *ret, struct bytes text, struct arena *mem);

/* Iterates over the items of a list or the members of an object. Start with *at = 0. Returns false at the end.
 * `text` must already be validated, as the text of a value is. */
bool json_next(struct bytes text, size_t *at, struct bytes *name, struct value *ret,
               struct arena *mem);

/* As json_next(), but returns each value's source text. */
bool json_next_raw(struct bytes text, size_t *at, struct bytes *name, struct bytes *raw,
                   struct arena *mem);

#endif
