#ifndef KITH_BASE_DURATION_H
#define KITH_BASE_DURATION_H
/* Formats a duration in one of the units that users write: 95s, 12m, 30h, 14d. */
#include "lib/base/buf.h"
#include "lib/base/time.h"

/* To the unit of which there are ten at least, seconds being the smallest, and rounded. Not negative. */
void duration_print(struct buf *out, kith_time us);
/* The same of what others say, however much it is. */
void duration_print_ms(struct buf *out, uint64_t ms);

#endif
