#ifndef KITH_BASE_ASCII_H
#define KITH_BASE_ASCII_H
/*
 * Digits, numbers and white space in text that has no NUL at its end. Nothing depends on the locale. Unlike strtoul(),
 * a number has no sign and no leading space, and cannot overflow. Leading zeros are allowed.
 */
#include "lib/base/buf.h"

static inline bool ascii_is_digit(int c)
{
    return c >= '0' && c <= '9';
}

static inline bool ascii_is_lower_alnum(int c)
{
    return (c >= 'a' && c <= 'z') || ascii_is_digit(c);
}

static inline bool ascii_is_alnum(int c)
{
    return ascii_is_lower_alnum(c) || (c >= 'A' && c <= 'Z');
}

/* The value of a hexadecimal digit in lower case, or -1. */
static inline int ascii_lower_hex_value(int c)
{
    return ascii_is_digit(c) ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* The same in either case. */
static inline int ascii_hex_value(int c)
{
    return ascii_lower_hex_value(c >= 'A' && c <= 'F' ? c - 'A' + 'a' : c);
}

/* Removes the decimal number at the start of *text. False: there is none, or it exceeds `max`; nothing is changed. */
bool ascii_take_number(struct bytes *text, uint64_t max, uint64_t *ret);
/* The same for a text that is only the number. */
bool ascii_read_number(struct bytes text, uint64_t max, uint64_t *ret);

/* Reads exactly `size` bytes from two digits each, in either case. False: it is not that, and *ret is undefined. */
bool ascii_read_hex(struct bytes text, uint8_t *ret, size_t size);
/* Appends two lower-case digits for each byte. */
void ascii_print_hex(struct buf *out, struct bytes data);

/* The text without the characters of `blanks` at either end. */
struct bytes ascii_trim(struct bytes text, const char *blanks);

#endif
