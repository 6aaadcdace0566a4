#ifndef KITH_CONTROL_DEVICES_H
#define KITH_CONTROL_DEVICES_H
/*
 * Translates between the devices of hosts, such as GPUs, as rows describe them (names and models), and fragment.h,
 * which uses only numbers. A host has devices of one name and model, and itself chooses which of them an instance gets.
 * Other hosts use the choice that it reports, and until then assume the choice that they would make.
 */
#include "core/control/catalog/service_status.h"
#include "core/control/placement/fragment.h"

#define DEVICE_KINDS_MAX 63u /* names and models in a cluster; further ones count as the last */

/* Which bit of a demand stands for which name and model. */
struct device_kinds {                                /* a zeroed one is valid */
    const struct resources *items[DEVICE_KINDS_MAX]; /* borrowed */
    uint32_t n;
};

/* All that a host has, before anything is given away. */
struct leftover devices_of(struct device_kinds *kinds, const struct resources *capacity);
/* What a service asks for; with devices that no host has it fits nowhere. */
struct device_demand devices_wanted(const struct device_kinds *kinds,
                                    const struct resources *wants);

/* What an instance is given here, of what the others leave: a bit for each. 0: there are too few. */
uint32_t devices_choose(const struct leftover *left, const struct device_demand *want);
void devices_take(struct leftover *left, const struct device_demand *want, uint32_t units);
/* Where nobody knows any more which they were. */
void devices_return(struct leftover *left, const struct device_demand *want);

/* 0.50 gpu, or 2 gpu */
void devices_print_amount(struct buf *out, struct bytes name, uint64_t devices);

#endif
