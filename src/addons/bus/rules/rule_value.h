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

struct value { /* A zeroed struct is null. */
    enum value_kind kind;
    bool truth;
    struct decimal number;
    /* For VALUE_TEXT, the unescaped string. For lists and objects, their JSON. For a long number (numeral.h), its
     * JSON, which `number` may hold only rounded. */
    struct bytes text;
};

static inline bool char_in(uint8_t c, const char *chars)
{
    while (*chars && (uint8_t)*chars != c)
        chars++;
    return *chars;
}

struct value value_text(struct bytes text);
struct value value_number(struct decimal d);
struct value value_json_number(struct bytes text); /* `text` must be a valid JSON number. */
/* Returns null unless decimal_read() accepts the text. */
struct value value_parse_number(struct bytes text, struct arena *mem);
/* Null unless `v` is a number. */
struct value value_negate(const struct value *v, struct arena *mem);
struct value value_bool(bool truth);

/* Different types are never equal. */
bool value_equal(const struct value *a, const struct value *b);
/* Compares numbers numerically and strings bytewise. Returns false for any other combination. */
bool value_compare(int *ret, const struct value *a, const struct value *b);

void value_write(struct buf *out, const struct value *v); /* as JSON */
/* As value_write(), but equal numbers give the same text. */
void value_write_key(struct buf *out, const struct value *v);
/* As value_write(), but strings are not quoted. */
void value_print(struct buf *out, const struct value *v);

#endif
