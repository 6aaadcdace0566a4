#ifndef KITH_SPEC_UNITS_H
#define KITH_SPEC_UNITS_H
/*
 * Numbers with units, as users write them: 1.5s, 1m30s, 64MiB, 64 Mi, 0.5, 500m, 30%. A number has digits and at most
 * three decimals, and is computed in integers. Ambiguous input is refused: 90 is not a duration, and the two readings
 * of 64M differ by 5 %.
 */
#include "lib/base/buf.h"
#include "lib/base/bytes.h"

enum {
    UNITS_BAD = 1,     /* not a number */
    UNITS_NO_UNIT = 2, /* a required unit is missing; 0 needs no unit */
    UNITS_UNKNOWN = 3, /* unknown unit */
    UNITS_RANGE = 4,   /* too large, or too precise to represent */
};

int units_parse_uint(struct bytes text, uint64_t *ret);       /* an unsigned integer */
int units_parse_duration_us(struct bytes text, int64_t *ret); /* us ms s m h d, or words; 1m30s */
/* B kB MB GB TB KiB MiB GiB TiB; Ki Mi Gi Ti */
int units_parse_size(struct bytes text, uint64_t *ret);
int units_parse_millis(struct bytes text, uint64_t *ret);  /* 0.5 or 500m: 500 */
int units_parse_percent(struct bytes text, uint32_t *ret); /* 30%: 300000; 0% to 100% */

/* Prints in the input syntax: 10 %, 99.95 %. */
void units_print_percent(struct buf *out, uint32_t ppm);
/* Prints in the largest binary unit that is exact. */
void units_print_size(struct buf *out, uint64_t bytes);
/* Prints the exact duration in the input syntax: 10m, 90s, 1500ms. */
void units_print_ms(struct buf *out, uint32_t ms);

#endif
