#ifndef KITH_RULES_DECIMAL_H
#define KITH_RULES_DECIMAL_H
/*
 * Decimal numbers in messages: digits * 10^exponent with up to 18 digits, so that 0.1 + 0.2 is 0.3 and prices stay
 * exact. Longer numbers are rounded to the nearest, halves away from zero. Above 10^DECIMAL_EXPONENT_MAX numbers
 * overflow, and functions that can overflow then return false. A number nearer to zero than the inverse of that limit
 * is 0.
 */
#include "lib/base/buf.h"

#define DECIMAL_EXPONENT_MAX 320
#define DECIMAL_DIGITS_MAX   INT64_C(999999999999999999)

struct decimal { /* A zeroed struct is 0. Values are not normalized. */
    int64_t digits;
    int32_t exponent;
};

struct decimal decimal_of(int64_t n);
/* Parses a JSON number such as -12.5e3. Returns false if it is invalid or out of range. */
bool decimal_read(struct decimal *ret, struct bytes text);
void decimal_write(struct buf *out, struct decimal d); /* Equal numbers give the same text. */

int decimal_compare(struct decimal a, struct decimal b); /* < 0, 0, > 0 */
bool decimal_add(struct decimal *ret, struct decimal a, struct decimal b);
struct decimal decimal_negate(struct decimal d);
bool decimal_multiply(struct decimal *ret, struct decimal a, struct decimal b);
bool decimal_divide(struct decimal *ret, struct decimal a, struct decimal b); /* False if b is 0. */
/* The remainder of a / b, with the sign of a, as in C. Returns false if b is 0, or if a's exponent exceeds b's by
 * more than 18. */
bool decimal_remainder(struct decimal *ret, struct decimal a, struct decimal b);

/* Rounds to `decimals` places (-18 to 18); -2 rounds to hundreds. */
struct decimal decimal_round(struct decimal d, int decimals);
struct decimal decimal_floor(struct decimal d);
/* Truncates toward zero. Returns false if the result is out of range. */
bool decimal_to_int(int64_t *ret, struct decimal d);

#endif
