#ifndef KITH_BASE_ASCII_H
#define KITH_BASE_ASCII_H
/*
 * Parses digits, numbers and whitespace in text that is not NUL-terminated. Nothing depends on the locale. Unlike with
 * strtoul(), a number has no sign and no leading space, and cannot overflow. Leading zeros are allowed.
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

/* Like ascii_lower_hex_value(), but also accepts upper case. */
static inline int ascii_hex_value(int c)
{
    return ascii_lower_hex_value(c >= 'A' && c <= 'F' ? c - 'A' + 'a' : c);
}

/* Parses a leading decimal number and advances *text past it. Returns false and changes nothing if there is no
 * number or it exceeds `max`. */
bool ascii_take_number(struct bytes *text, uint64_t max, uint64_t *ret);
/* Like ascii_take_number(), but the number must be the whole text. */
bool ascii_read_number(struct bytes text, uint64_t max, uint64_t *ret);

/* Decodes exactly `size` bytes of hex in either case. Returns false for other text, and *ret is then undefined. */
bool ascii_read_hex(struct bytes text, uint8_t *ret, size_t size);
/* Appends two lower-case digits for each byte. */
void ascii_print_hex(struct buf *out, struct bytes data);

/* Strips the characters in `chars` from both ends. */
struct bytes ascii_trim(struct bytes text, const char *chars);

#endif
