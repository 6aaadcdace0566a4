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
#define WORTH_MOST  (1000 * MILLION * MILLION)
#define RATE_SCALE  12 /* of what one whole of a currency is worth */
/* Far enough below 2^127 to be multiplied by the seconds of a year. */
#define MONEY_MOST ((money)WORTH_MOST * WORTH_MOST)

money money_whole(unsigned scale); /* 10^scale */
money money_clamp(money m);        /* to MONEY_MOST, either way */

/* A number as JSON writes it, to the nearest minor unit. False: it is none, or beyond MONEY_MOST. */
bool money_read(money *ret, struct bytes text, unsigned scale);
/* With all the decimals that it has, and two at least where the scale has them: 12.50, 0.000001. */
void money_write(struct buf *out, money m, unsigned scale);
/* The same money with fewer or more decimals, to the nearest. */
money money_rescale(money m, unsigned from, unsigned to);

/* False: there is no rate (0), or it is worth more than WORTH_MOST. */
bool money_worth(worth *ret, money m, unsigned scale, money rate);

#endif
