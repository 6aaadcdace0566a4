#ifndef KITH_CMD_KITH_RUN_LEASE_H
#define KITH_CMD_KITH_RUN_LEASE_H
/*
 * Enforces the lease of an instance with `partition: quorum` or standby copies. kithd writes the expiry time of each
 * renewed lease into the instance's directory (rundir.h). kith-run reads that file when the last known expiry has
 * passed. So it needs no daemon to stop the instance: a daemon that was killed, hangs or is partitioned renews nothing.
 * The instance then gets its stop signal, and is killed after its grace period.
 *
 * With run_intent.lease_freezes, kith-run instead passes each expiry on to its guard (guard.h). The instance is then
 * only frozen, and continues under the next lease.
 *
 * It uses the clock that advances while the host is suspended, so a lease that ran out meanwhile expires immediately on
 * resume.
 */
#include "lib/base/time.h"

/* Interval while the lease is LEASE_UNLIMITED; shorter than FENCING_GRACE. */
#define RUN_LEASE_POLL (3 * KITH_SEC)

struct run_lease_watch {
    int fd;             /* a timerfd; -1 if the instance needs no lease */
    kith_time until_us; /* when the timer fires */
    bool expired;
    bool unlimited;
    bool is_guarded;      /* the guard has `relayed_us` */
    kith_time relayed_us; /* the last known expiry, for run_lease_relay() */
};

enum run_lease_action { RUN_LEASE_NO_ACTION, RUN_LEASE_EXPIRED, RUN_LEASE_KILL };

/* until_us is 0 if no lease is needed. Returns false with errno if the timer cannot be set; the instance must not
 * start then. */
bool run_lease_begin(struct run_lease_watch *l, kith_time until_us);
/* Call when fd is readable. */
enum run_lease_action run_lease_check(struct run_lease_watch *l, const char *dir,
                                      kith_time grace_us);
/* Instead of run_lease_check(); also call it when a process has started. Returns false if the guard is gone, and
 * run_lease_check() has to take over. */
bool run_lease_relay(struct run_lease_watch *l, const char *dir, int guard);
/* Whether too little of the relayed lease is left to start a process. */
bool run_lease_is_ending(const struct run_lease_watch *l);
/* Waits for a while until that is not so. Returns false if it still is. */
bool run_lease_await(struct run_lease_watch *l, const char *dir);

#endif
