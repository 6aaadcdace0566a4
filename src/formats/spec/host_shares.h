#ifndef KITH_SPEC_HOST_SHARES_H
#define KITH_SPEC_HOST_SHARES_H
/*
 * The resources of this host that services may use, as its flags specify:
 *
 *     --devices gpu=4:A100                         devices that services may request by name
 *     --reserve cpu=0.5,memory=1GiB,disk=10GiB     resources that are kept free of services
 *     --overcommit cpu=1.5,memory=1.2,disk=1.1     requests may add up to this multiple of the capacity
 *
 * CPUs are time-shared, so they are overcommitted (1.5 times by default) when no host has capacity otherwise. Memory
 * and disk are overcommitted only where that is enabled, and only then is the disk counted at all.
 */
#include "core/wire/gen/member.h"
#include "formats/spec/config.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct host_shares {
    struct resources devices; /* only the device fields are set */
    struct resources reserve;
    uint64_t cpu_factor, memory_factor,
        /* Overcommit factors, in thousandths. If `disk_factor` is 0, disk requests are not counted. */
        disk_factor;
};

/* Returns 0, or 1 with the error in *why. */
int host_shares_read(struct host_shares *ret, const struct config *c, struct arena *mem,
                     struct buf *why);

/* Subtracts the reserve from *capacity and adds the devices. Returns the total that services may request, including
 * overcommit. */
struct resources host_shares_apply(const struct host_shares *s, struct resources *capacity,
                                   uint64_t disk_bytes);

#endif
