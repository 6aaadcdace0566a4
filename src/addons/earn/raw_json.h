#ifndef KITH_EARN_RAW_JSON_H
#define KITH_EARN_RAW_JSON_H
/*
 * JSON whose values remain their original text (addons/bus/rules/rule_json.h finds them), so that no digit of an amount
 * is lost. A value is a slice of a text that raw_validate() accepted. An empty slice is an absent value, which every
 * function accepts.
 */
#include "addons/earn/money.h"
#include "lib/base/arena.h"

/* Validates and trims; empty if it is not JSON. */
struct bytes raw_validate(struct bytes text, struct arena *mem);
struct bytes raw_member(struct bytes object, const char *name, struct arena *mem);
/* Iterates over a list. Start with *at = 0. Returns false at the end. */
bool raw_next_item(struct bytes list, size_t *at, struct bytes *ret, struct arena *mem);

bool raw_is_null(struct bytes value); /* Also true if absent. */
bool raw_is_list(struct bytes value); /* Also true for null, which Go writes for an empty list. */
struct bytes raw_text(struct bytes value, struct arena *mem); /* Empty unless it is a string. */
/* Parses a number, which may be quoted. Returns false if it is invalid. */
bool raw_read_money(money *ret, struct bytes value, unsigned scale, struct arena *mem);

/* Copies to a C string of at most `size` bytes, replacing everything but printable ASCII with '?'. */
void text_sanitize(char *to, size_t size, struct bytes text);
void text_sanitize_printf(char *to, size_t size, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
