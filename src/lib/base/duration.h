#ifndef KITH_BASE_DURATION_H
#define KITH_BASE_DURATION_H
/* Formats a duration in one of the units that users write: 95s, 12m, 30h, 14d. */
#include "lib/base/buf.h"
#include "lib/base/time.h"

/* Rounds to the largest unit that gives a value of at least 10, or else to seconds. `us` must not be negative. */
void duration_print(struct buf *out, kith_time us);
/* Like duration_print(), but clamps huge values, so it is safe for untrusted input. */
void duration_print_ms(struct buf *out, uint64_t ms);

#endif
