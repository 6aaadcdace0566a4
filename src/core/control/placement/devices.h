#ifndef KITH_CONTROL_DEVICES_H
#define KITH_CONTROL_DEVICES_H
/*
 * Converts devices such as GPUs from their description in rows (name and model) to the numeric form of
 * device_packing.h. All devices of a host have the same name and model, and the host chooses which of them an instance
 * gets. Other hosts predict that choice until it is reported.
 */
#include "core/control/catalog/service_status.h"
#include "core/control/placement/device_packing.h"

#define DEVICE_KINDS_MAX 63u /* distinct (name, model) pairs; further ones share the last bit */

/* Maps each bit of device_demand.models to a device name and model. */
struct device_kinds {                                /* valid when zeroed */
    const struct resources *items[DEVICE_KINDS_MAX]; /* borrowed */
    uint32_t n;
};

/* The free resources of an empty host. Adds its device kind to `kinds`. */
struct free_resources devices_from_capacity(struct device_kinds *kinds,
                                            const struct resources *capacity);
/* Converts a service's resource request. A request for a device kind that no host has fits nowhere. */
struct device_demand devices_make_demand(const struct device_kinds *kinds,
                                         const struct resources *wants);

/* Picks free devices for an instance. Returns them as a bit mask, or 0 if too few are free. */
uint32_t devices_choose(const struct free_resources *left, const struct device_demand *want);
void devices_reserve(struct free_resources *left, const struct device_demand *want, uint32_t units);
/* Undoes devices_reserve() when the mask of the reserved devices is no longer known. */
void devices_release(struct free_resources *left, const struct device_demand *want);

/* Prints, for example, "0.50 gpu" or "2 gpu". */
void devices_print_amount(struct buf *out, struct bytes name, uint64_t devices);

#endif
