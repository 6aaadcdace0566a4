#include "metrics/store/packed_value.h"

#define MANTISSA_BITS 27u
#define SHIFT_MAX     31u
#define MANTISSA_MAX  ((1u << MANTISSA_BITS) - 1)

/* The encoding is (shift, mantissa) + 1, since 0 is a gap. The largest combination is excluded, because it would
 * wrap to 0. */
uint32_t packed_value_pack(uint64_t value)
{
    uint32_t shift = 0;

    if (value == METRIC_NONE)
        return PACKED_VALUE_GAP;
    if (value >= (uint64_t)(MANTISSA_MAX - 1) << SHIFT_MAX)
        return ((SHIFT_MAX << MANTISSA_BITS) | (MANTISSA_MAX - 1)) + 1;
    while (value >> shift > MANTISSA_MAX)
        shift++;
    uint64_t mantissa = shift ? (value + ((uint64_t)1 << (shift - 1))) >> shift : value;

    if (mantissa > MANTISSA_MAX) { /* rounding overflowed the mantissa */
        mantissa >>= 1;
        shift++;
    }
    return ((shift << MANTISSA_BITS) | (uint32_t)mantissa) + 1;
}

uint64_t packed_value_unpack(uint32_t packed)
{
    if (packed == PACKED_VALUE_GAP)
        return METRIC_NONE;
    return (uint64_t)((packed - 1) & MANTISSA_MAX) << ((packed - 1) >> MANTISSA_BITS);
}
