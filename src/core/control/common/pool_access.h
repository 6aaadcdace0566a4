#ifndef KITH_CONTROL_POOL_ACCESS_H
#define KITH_CONTROL_POOL_ACCESS_H
/* What this host may do with the volumes in its pool, the storage for volumes with snapshots or standby copies.
 * src/core/control/storage sets it, and host/fencing.h enforces it. */
#include "lib/base/buf.h"
#include "lib/base/time.h"

struct pool_access { /* A zeroed struct allows nothing. */
    /* Array of struct ulid: the generations of copy sets (catalog/copy_rows.h) that are mounted and linked. */
    struct buf open_generations;
    /* Expiry of the write lease, on the clock of turn.boot_us; 0 if this daemon has had none. */
    kith_time lease_until_us;
    kith_time fresh_until_us; /* an instance may start until then */
    bool has_grace;           /* other hosts wait FENCING_GRACE after the expiry */
    uint64_t fencing_token;
    /* Like open_generations: those that must not be written to (storage/copy_withdrawal.h). */
    struct buf withdrawn_generations;
    /* Like open_generations: those that need no lease until `thawed_until_us` (storage/forced_thaw.h). */
    struct buf thawed_generations;
    kith_time thawed_until_us;
    /* Like open_generations: those whose database may start (host/sync_start.h). */
    struct buf cleared_generations;
    struct buf realm_leases; /* host/realm_lease.h */
    bool handover_ended;     /* on a leaving host: no volume is being moved away any more */
};

#endif
