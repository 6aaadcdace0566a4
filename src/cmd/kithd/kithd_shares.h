#ifndef KITH_CMD_KITHD_SHARES_H
#define KITH_CMD_KITHD_SHARES_H
/*
 * How much of this host services may have, as its flags say:
 *
 *     --devices gpu=4:A100                         what they may ask for by name
 *     --reserve cpu=0.5,memory=1GiB,disk=10GiB     what is not for them
 *     --overcommit cpu=1.5,memory=1.2,disk=1.1     they may claim so many times what there is
 *
 * Processors are shared by time, so more may be claimed than there are, 1.5 times unless something else is said, once
 * no host has room without that. Of memory and disk only where it is switched on; and only then the disk counts at all.
 */
#include "base/arena.h"
#include "base/buf.h"
#include "spec/config.h"
#include "wire/gen/member.h"

struct shares {
    struct resources devices; /* what is said of them; else zeroed */
    struct resources reserve;
    uint64_t cpu, memory,
        disk; /* thousandths of what there is that may be claimed; disk 0: it is not counted */
};

/* 0, or 1 and *why says what is wrong. */
int kithd_shares_read(struct shares *ret, const struct config *c, struct arena *mem,
                      struct buf *why);

/* Takes what is reserved from a host's resources, in *capacity, and returns what may be claimed of the rest. */
struct resources kithd_shares_apply(const struct shares *s, struct resources *capacity,
                                    uint64_t disk_bytes);

#endif
