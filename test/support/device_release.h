#ifndef KITH_TEST_DEVICE_RELEASE_H
#define KITH_TEST_DEVICE_RELEASE_H
/* Undoes device_packing_reserve(). */
#include "core/control/placement/device_packing.h"

static inline void device_packing_release(struct free_resources *host,
                                          const struct device_demand *want, uint32_t units)
{
    uint32_t each = want->devices < DEVICE_WHOLE ? want->devices : DEVICE_WHOLE;

    host->cpu_millis += want->cpu_millis;
    host->memory_bytes += want->memory_bytes;
    for (uint32_t k = 0; k < host->units_n; k++) {
        if (units >> k & 1)
            host->units[k] = (uint16_t)(host->units[k] + each);
    }
}

#endif
