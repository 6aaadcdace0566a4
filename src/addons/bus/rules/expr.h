#ifndef KITH_RULES_EXPR_H
#define KITH_RULES_EXPR_H
/*
 * The expression language of rules: conditions on a message, and values computed from it.
 *
 *     kind == "placed" and (total >= 100 or country in ["de", "at"]) and not customer.tags contains "test"
 *     round(price * 0.908, 2)
 *
 * Names are fields of the message: order.id, lines.0.price, ["order-id"]. Names such as @time are its metadata. Values
 * are "strings", 'strings' or `strings` (without backslash escapes), numbers, true, false, null, and durations in
 * milliseconds: 15m. Operators, from the lowest precedence: or; and; not; == != < <= > >=, VALUE in LIST, LIST contains
 * VALUE, TEXT like "begins*", is empty, is null, each of these with not; + -; * / %. Functions: lower, upper, length,
 * round, floor, abs, number, text, time, word, if, default.
 *
 * The language is total: each expression has a value for each message. What cannot be computed (a missing field, a
 * string times 3, a division by 0) is null. Null equals only null, and is neither less nor greater than any value. A
 * condition holds only if its value is the boolean true. The language is also bounded: an expression has at most
 * EXPR_BYTES_MAX bytes, EXPR_STEPS_MAX steps and EXPR_DEPTH_MAX levels of nesting. No step runs twice, and each takes
 * time in proportion to the length of its operands. A computed string that is longer than EXPR_TEXT_MAX is null.
 *
 * Windows also have the aggregates count(), count(CONDITION), sum(VALUE), min, max, avg, first and last, over all their
 * messages.
 */
#include "addons/bus/rules/rule_json.h"

#define EXPR_BYTES_MAX 4096
#define EXPR_STEPS_MAX 512
#define EXPR_DEPTH_MAX 32
#define EXPR_TEXT_MAX  65536
#define EXPR_AGGS_MAX  16

struct expr;

enum agg_kind { AGG_COUNT, AGG_SUM, AGG_MIN, AGG_MAX, AGG_AVG, AGG_FIRST, AGG_LAST };

struct expr_aggregate {
    enum agg_kind kind;
    /* The argument. For AGG_COUNT, a condition, or NULL to count all messages. */
    const struct expr *arg;
};

/* Shared by the expressions that are evaluated on the same messages. The caller sets `mem`, which holds the
 * expressions, and optionally `each`, `meta` and `names`. */
struct expr_scope {
    struct arena *mem;
    struct json_field fields[JSON_FIELDS_MAX]; /* The fields that the expressions refer to. */
    uint32_t fields_n;
    struct expr_scope *each; /* The scope of aggregate arguments; NULL forbids aggregates. */
    struct expr_aggregate aggs[EXPR_AGGS_MAX];
    uint32_t aggs_n;
    const char *const *meta;  /* Allowed names such as @time, NULL-terminated; NULL for none. */
    const char *const *names; /* Allowed fields, NULL-terminated; NULL for any. */
};

struct expr_error {
    size_t at; /* Byte offset in the text. */
    const char *why;
};

/* Returns 0, or 1 with *error set. `text` must outlive the expression. */
int expr_parse(const struct expr **ret, struct bytes text, struct expr_scope *scope,
               struct expr_error *error);

/* Converts an RFC 3339 string, such as 2026-12-24T19:28:00+01:00, to milliseconds since 1970. Returns a number
 * unchanged, and null for anything else. */
struct value expr_to_time(const struct value *v);

/* Returns the index of a name such as @time in the scope's fields; UINT32_MAX if no expression uses it. */
uint32_t expr_find_meta(const struct expr_scope *scope, const char *name);

/* Evaluates an expression. `fields` and `aggs` are indexed as in its scope. The result may point into the inputs or
 * into `mem`. */
struct value expr_eval(const struct expr *e, const struct value *fields, const struct value *aggs,
                       struct arena *mem);
bool expr_is_true(const struct expr *e, const struct value *fields, struct arena *mem);

#endif
