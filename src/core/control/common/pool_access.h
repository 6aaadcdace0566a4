#ifndef KITH_CONTROL_POOL_ACCESS_H
#define KITH_CONTROL_POOL_ACCESS_H
/* What this host may do with volumes in its pool. src/core/control/storage sets it, and host/fencing.h enforces it. */
#include "lib/base/buf.h"
#include "lib/base/time.h"

struct pool_access { /* A zeroed struct allows nothing. */
    struct buf open; /* Array of struct ulid: the generations that are mounted and linked. */
    /* Expiry of the write lease, on the clock of turn.boot_us; 0 if this daemon has had none. */
    kith_time until_us;
    uint64_t fence; /* The lease's fencing token. */
};

#endif
