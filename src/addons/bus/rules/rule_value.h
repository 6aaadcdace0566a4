#ifndef KITH_RULES_RULE_VALUE_H
#define KITH_RULES_RULE_VALUE_H
/*
 * The values of expressions, which are those of JSON. Lists and objects remain text, which rule_json.h parses when
 * their contents are accessed. A value borrows its text.
 */
#include "addons/bus/rules/decimal.h"
#include "lib/base/arena.h"

enum value_kind {
    VALUE_NONE,
    VALUE_BOOL,
    VALUE_NUMBER,
    VALUE_TEXT,
    VALUE_LIST,
    VALUE_OBJECT,
    VALUE_HUGE, /* a number beyond the range of a decimal: it is passed on and compared, but not computed with */
};

struct value { /* a zeroed one is null */
    enum value_kind kind;
    bool truth;
    struct decimal number;
    /* VALUE_TEXT: without quotes and backslashes. Lists, objects: JSON. Numbers: JSON too, but only for a long one
     * (numeral.h), which `number` may hold rounded. */
    struct bytes text;
};

/* Whether a character is one of these. */
static inline bool char_in(uint8_t c, const char *these)
{
    while (*these && (uint8_t)*these != c)
        these++;
    return *these;
}

struct value value_text(struct bytes text);
struct value value_number(struct decimal d);
struct value value_json_number(struct bytes text); /* which must be one */
/* Of a text that decimal_read() takes; null of any other. */
struct value value_parse_number(struct bytes text, struct arena *mem);
struct value value_negate(const struct value *v,
                          struct arena *mem); /* null, unless it is a number */
struct value value_bool(bool truth);

bool value_equal(const struct value *a, const struct value *b); /* of two kinds: never */
/* Numbers by size, texts by their bytes. False: the two cannot be compared. */
bool value_compare(int *ret, const struct value *a, const struct value *b);

void value_write(struct buf *out, const struct value *v); /* as JSON */
/* The same, but equal numbers have the same text. */
void value_write_key(struct buf *out, const struct value *v);
void value_print(struct buf *out, const struct value *v); /* the same, but texts without quotes */

#endif
