#ifndef KITH_CONTROL_POOL_ACCESS_H
#define KITH_CONTROL_POOL_ACCESS_H
/* What this host may do with volumes in its pool. src/core/control/storage sets it, and host/fencing.h enforces it. */
#include "lib/base/buf.h"
#include "lib/base/time.h"

struct pool_access { /* a zeroed one allows nothing */
    struct buf open; /* of struct ulid: the generations that are mounted and linked */
    kith_time
        until_us;   /* the end of its write lease, as turn.boot_us; 0: this daemon has had none */
    uint64_t fence; /* of that lease */
};

#endif
