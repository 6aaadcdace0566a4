#ifndef KITH_BASE_ISQRT_H
#define KITH_BASE_ISQRT_H
/* The integer square root, for code that may not use floating point. */
#include <stdint.h>

uint64_t isqrt(uint64_t value); /* rounded down */

#endif
