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

struct decimal { /* a zeroed one is 0; one number may have several forms */
    int64_t digits;
    int32_t exponent;
};

struct decimal decimal_of(int64_t n);
/* As JSON writes numbers: -12.5e3. False: it is none, or out of range. */
bool decimal_read(struct decimal *ret, struct bytes text);
void decimal_write(struct buf *out, struct decimal d); /* the same number has the same text */

int decimal_compare(struct decimal a, struct decimal b); /* < 0, 0, > 0 */
bool decimal_add(struct decimal *ret, struct decimal a, struct decimal b);
struct decimal decimal_negate(struct decimal d);
bool decimal_multiply(struct decimal *ret, struct decimal a, struct decimal b);
bool decimal_divide(struct decimal *ret, struct decimal a, struct decimal b); /* by 0: false */
/* What is left of a / b, with the sign of a, as in C. False: b is 0, or a so much larger that it has no such digits. */
bool decimal_remainder(struct decimal *ret, struct decimal a, struct decimal b);

/* Rounded to so many decimals (-18 to 18; -2: to hundreds). */
struct decimal decimal_round(struct decimal d, int decimals);
struct decimal decimal_floor(struct decimal d);
/* Without its decimals. False: out of range. */
bool decimal_whole(int64_t *ret, struct decimal d);

#endif
