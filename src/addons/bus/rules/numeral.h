#ifndef KITH_RULES_NUMERAL_H
#define KITH_RULES_NUMERAL_H
/*
 * Numbers of any length, as text: 64-bit ids, for example, have more digits than decimal.h computes with. They are
 * compared and written exactly. Each text must be a number as decimal_read() takes it, apart from its range. Exponents
 * beyond 10^15 count as that.
 */
#include "lib/base/buf.h"

/* Whether decimal_read() and decimal_write() might change its value, or write an integer with an exponent. */
bool numeral_is_long(struct bytes text);

int numeral_compare(struct bytes a, struct bytes b); /* < 0, 0, > 0 */

/* Writes the canonical form, which equals that of decimal_write() if the number fits a decimal. */
void numeral_write(struct buf *out, struct bytes text);

#endif
