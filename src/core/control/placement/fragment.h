#ifndef KITH_CONTROL_FRAGMENT_H
#define KITH_CONTROL_FRAGMENT_H
/*
 * The fragmentation of devices, such as GPUs, that are reserved whole or in shares: what a placement would leave
 * unusable, such as half a device without a free CPU, or shares too small for this cluster's services. The best host is
 * the one where fragmentation grows least (fragmentation gradient descent: Weng and others, USENIX ATC 2023), measured
 * against the requests of this cluster's own services.
 *
 * On the trace of a cluster with 6,212 GPUs, it allocates as many as the published runs (`scripts/bench place`). Pure:
 * it maps numbers about hosts and services to a score.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DEVICE_WHOLE       1000u /* thousandths of one device */
#define FRAGMENT_UNITS_MAX 16u
#define FRAGMENT_KINDS_MAX 64u /* of demand that count: the most frequent ones */

/* What is asked for. */
struct device_demand {
    uint64_t cpu_millis, memory_bytes;
    uint32_t devices; /* thousandths: a share of one, or whole ones; 0: none */
    uint64_t models;  /* a bit for each that will do; 0: any */
};

/* What is left of a host. */
struct leftover {
    uint64_t cpu_millis, memory_bytes;
    uint16_t units[FRAGMENT_UNITS_MAX]; /* thousandths of each device */
    uint8_t units_n;
    uint64_t model; /* one bit, or 0 */
};

/* Kinds of demand, and how often each is asked for. */
struct demand_mix {
    struct device_demand kinds[FRAGMENT_KINDS_MAX];
    uint32_t counts[FRAGMENT_KINDS_MAX];
    uint32_t n;
};

/* Counts one more. A new kind takes the place of the rarest when there is no room. */
void demand_mix_add(struct demand_mix *mix, const struct device_demand *one, uint32_t count);

bool leftover_fits(const struct leftover *host, const struct device_demand *want);

/* Thousandths of devices that cannot be used, for each kind as often as it is asked for, summed up. */
uint64_t fragment_of(const struct leftover *host, const struct demand_mix *mix);

/* Takes what is wanted, which fits, from the devices that lose least by it. `units`: a bit for each that it has.
 * Returns fragment_of() the host after that. */
uint64_t fragment_take(struct leftover *host, const struct device_demand *want,
                       const struct demand_mix *mix, uint32_t *ret_units);
/* As it was before. */
void fragment_give_back(struct leftover *host, const struct device_demand *want, uint32_t units);

/* What it costs to have a host go from the one to the other; the least is best. What is lost there anyhow counts a
 * little, so that those that are of little use are filled first: by itself growth leaves many a bit open. */
int64_t fragment_cost(uint64_t before, uint64_t after);

#endif
