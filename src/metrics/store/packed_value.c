#include "metrics/store/packed_value.h"

#define BITS  27u
#define SHIFT 31u
#define PART  ((1u << BITS) - 1)

/* The encoding is (shift, mantissa) + 1, since 0 is a gap. The largest combination is excluded, because it would
 * wrap to 0. */
uint32_t packed_value_pack(uint64_t value)
{
    uint32_t shift = 0;

    if (value == METRIC_NONE)
        return PACKED_VALUE_GAP;
    if (value >= (uint64_t)(PART - 1) << SHIFT)
        return ((SHIFT << BITS) | (PART - 1)) + 1;
    while (value >> shift > PART)
        shift++;
    uint64_t part = shift ? (value + ((uint64_t)1 << (shift - 1))) >> shift : value;

    if (part > PART) { /* rounding overflowed the mantissa */
        part >>= 1;
        shift++;
    }
    return ((shift << BITS) | (uint32_t)part) + 1;
}

uint64_t packed_value_unpack(uint32_t figure)
{
    if (figure == PACKED_VALUE_GAP)
        return METRIC_NONE;
    return (uint64_t)((figure - 1) & PART) << ((figure - 1) >> BITS);
}
