#ifndef KITH_EARN_RAW_JSON_H
#define KITH_EARN_RAW_JSON_H
/*
 * JSON whose values remain their original text (addons/bus/rules/rule_json.h finds them), so that no digit of an amount
 * is lost. A value is a slice of a text that raw_whole() accepted. An empty slice is an absent value, which every
 * function accepts.
 */
#include "addons/earn/money.h"
#include "lib/base/arena.h"

struct bytes raw_whole(struct bytes text, struct arena *mem); /* empty: it is no JSON */
struct bytes raw_member(struct bytes object, const char *name, struct arena *mem);
/* The items of a list, one after the other; *at begins as 0. False: no more. */
bool raw_item(struct bytes list, size_t *at, struct bytes *ret, struct arena *mem);

bool raw_is_null(struct bytes value); /* or not there */
bool raw_is_list(struct bytes value); /* or null, which is how Go writes an empty one */
struct bytes raw_text(struct bytes value, struct arena *mem); /* empty: it is no string */
/* A number, also within a string. False: it is none. */
bool raw_money(money *ret, struct bytes value, unsigned scale, struct arena *mem);

/* Makes it a C string of `size` bytes at most; what is no printable ASCII becomes a question mark. */
void text_keep(char *to, size_t size, struct bytes text);
void text_keep_printf(char *to, size_t size, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
