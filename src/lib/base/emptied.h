#ifndef KITH_BASE_EMPTIED_H
#define KITH_BASE_EMPTIED_H
/* The rule by which backups and volumes detect a sudden loss of data. */
#include <stdint.h>

#define EMPTIED_MIN_BYTES (UINT64_C(1) << 20) /* smaller data vary too much */
#define EMPTIED_DIVISOR   10

static inline bool emptied_between(uint64_t before_bytes, uint64_t after_bytes)
{
    return before_bytes >= EMPTIED_MIN_BYTES && after_bytes < before_bytes / EMPTIED_DIVISOR;
}

#endif
