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
#define JSON_FIELDS_MAX 64 /* wanted of one message */
#define JSON_NAMES_MAX  8  /* order.lines.0 has three */

struct json_field {
    struct bytes
        names[JSON_NAMES_MAX]; /* of members; of a list's items their number: 0 is the first */
    uint32_t names_n;          /* 0: it is none of the message's, and is passed over */
};

/* Fills values[i] with what fields[i] names; what is not there is null. Of a member that comes twice the last one
 * counts. False: this is no JSON; the values are all null then. Texts point into `text`, or `mem`. */
bool json_pick(struct value *values, const struct json_field *fields, size_t n, struct bytes text,
               struct arena *mem);

/* The value that a text begins with, behind blanks: its length with them, or 0: there is none. */
size_t json_value(struct value *ret, struct bytes text, struct arena *mem);

/* Items of a list, or members of an object (which have a name), one after the other: `at` begins as 0. False: there are
 * no more. For texts that were read before, as a value's. */
bool json_next(struct bytes text, size_t *at, struct bytes *name, struct value *ret,
               struct arena *mem);

/* The same, with each value as it is written. */
bool json_next_raw(struct bytes text, size_t *at, struct bytes *name, struct bytes *raw,
                   struct arena *mem);

#endif
