#ifndef KITH_EARN_MONEY_H
#define KITH_EARN_MONEY_H
/*
 * Money is an integer number of minor units, and its currency defines the number of decimals (the scale). Tokens have
 * 18 decimals, so ten tokens exceed 64 bits. Nothing here uses floating point.
 *
 * Different currencies are compared by their worth: millionths of the one currency that the user chose.
 */
#include "lib/base/buf.h"

__extension__ typedef __int128 money;
typedef int64_t worth;

struct currency {
    const char *code;
    unsigned scale;
};

#define MILLION     INT64_C(1000000)
#define WORTH_SCALE 6
#define WORTH_MAX   (1000 * MILLION * MILLION)
#define RATE_SCALE  12 /* Decimals of an exchange rate. */
/* Far enough below 2^127 to be multiplied by the seconds of a year. */
#define MONEY_MAX ((money)WORTH_MAX * WORTH_MAX)

money money_pow10(unsigned scale); /* 10^scale */
money money_clamp(money m);        /* To the range of plus or minus MONEY_MAX. */

/* Parses a JSON number, rounded to the nearest minor unit. Returns false if it is invalid or exceeds MONEY_MAX. */
bool money_read(money *ret, struct bytes text, unsigned scale);
/* Writes all significant decimals, and at least two if the scale allows: 12.50, 0.000001. */
void money_write(struct buf *out, money m, unsigned scale);
/* Converts to another scale, rounding to nearest. */
money money_rescale(money m, unsigned from, unsigned to);

/* Converts to the user's currency. Returns false if the rate is missing (0), or the result exceeds WORTH_MAX. */
bool money_to_worth(worth *ret, money m, unsigned scale, money rate);

#endif
