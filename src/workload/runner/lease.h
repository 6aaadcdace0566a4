#ifndef KITH_CMD_KITH_RUN_LEASE_H
#define KITH_CMD_KITH_RUN_LEASE_H
/*
 * Enforces the lease of an instance with `partition: quorum` or standby copies. kithd writes the expiry time of each
 * renewed lease into the instance's directory (rundir.h). kith-run reads that file when the last known expiry has
 * passed. So it needs no daemon to stop the instance: a daemon that was killed, hangs or is partitioned renews nothing.
 * The instance then gets its stop signal, and is killed after its grace period.
 *
 * It uses the clock that advances while the host is suspended, so a lease that ran out meanwhile expires immediately on
 * resume.
 */
#include "lib/base/time.h"
#include <stdbool.h>

#define RUN_LEASE_POLL (3 * KITH_SEC) /* while it is LEASE_UNLIMITED; shorter than FENCING_GRACE */

struct run_lease_watch {
    int fd;             /* readable when there is something to do; -1: it needs no lease */
    kith_time until_us; /* the next time */
    bool over;          /* it was told to end */
    bool unlimited;
};

enum run_lease_due { RUN_LEASE_GOES_ON, RUN_LEASE_OVER, RUN_LEASE_KILL };

/* until_us 0: it needs none. False, with errno: it cannot be watched, so nothing may be started. */
bool run_lease_begin(struct run_lease_watch *l, kith_time until_us);
/* To be called when fd is readable. */
enum run_lease_due run_lease_look(struct run_lease_watch *l, const char *dir, kith_time grace_us);

#endif
