#ifndef KITH_HISTORY_PACKED_VALUE_H
#define KITH_HISTORY_PACKED_VALUE_H
/*
 * A value of the history in 4 bytes: a 27-bit mantissa and a shift. It reaches 2^58, with an error below one in 67
 * million. 0 is a gap: nothing was measured.
 */
#include <stdint.h>

#define PACKED_VALUE_GAP 0u
#define METRIC_NONE      UINT64_MAX /* an unpacked gap */

uint32_t packed_value_pack(uint64_t value); /* saturates */
/* Returns METRIC_NONE for a gap. */
uint64_t packed_value_unpack(uint32_t packed);

#endif
