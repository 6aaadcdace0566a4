#ifndef KITH_CONTROL_DEVICE_PACKING_H
#define KITH_CONTROL_DEVICE_PACKING_H
/*
 * The fragmentation of devices, such as GPUs, that are reserved whole or in shares: what a placement would leave
 * unusable, such as half a device without a free CPU, or shares too small for this cluster's services. The best host is
 * the one where fragmentation grows least (fragmentation gradient descent: Weng and others, USENIX ATC 2023), measured
 * against the requests of this cluster's own services.
 *
 * On the trace of a cluster with 6,212 GPUs, it allocates as many as the published runs (`scripts/bench place`). Pure:
 * it maps numbers about hosts and services to a score.
 */
#include <stddef.h>
#include <stdint.h>

#define DEVICE_WHOLE         1000u /* thousandths of one device */
#define DEVICES_PER_HOST_MAX 16u
#define DEMAND_KINDS_MAX     64u /* only the most frequent kinds of demand are tracked */

/* The resource request of one instance. */
struct device_demand {
    uint64_t cpu_millis, memory_bytes;
    uint32_t devices; /* in thousandths: a fraction of one device, or whole devices */
    uint64_t models;  /* bit mask of acceptable models; 0 accepts any */
};

/* The free resources of a host. */
struct free_resources {
    uint64_t cpu_millis, memory_bytes;
    uint16_t units[DEVICES_PER_HOST_MAX]; /* free thousandths of each device */
    uint8_t units_n;
    uint64_t model; /* one bit, or 0 */
};

/* The distribution of requests in the cluster. */
struct demand_mix {
    struct device_demand kinds[DEMAND_KINDS_MAX];
    uint32_t counts[DEMAND_KINDS_MAX];
    uint32_t n;
};

/* Adds `count` occurrences of a demand. If the table is full, a new kind replaces the rarest (the Space-Saving
 * algorithm). */
void demand_mix_add(struct demand_mix *mix, const struct device_demand *demand, uint32_t count);

bool device_packing_fits(const struct free_resources *host, const struct device_demand *want);

/* The host's fragmentation: the free thousandths of devices that each kind of demand cannot use, weighted by the
 * kind's count and summed. */
uint64_t device_fragmentation(const struct free_resources *host, const struct demand_mix *mix);

/* Reserves `want`, which must fit, on the devices that minimize fragmentation. Stores their bit mask in *ret_units,
 * and returns the new device_fragmentation(). */
uint64_t device_packing_reserve(struct free_resources *host, const struct device_demand *want,
                                const struct demand_mix *mix, uint32_t *ret_units);

/* The cost of changing a host's fragmentation from `before` to `after`; lower is better. The absolute fragmentation
 * has a small weight too, because growth alone would leave many hosts partly used. */
int64_t device_packing_cost(uint64_t before, uint64_t after);

#endif
