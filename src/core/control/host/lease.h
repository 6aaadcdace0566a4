#ifndef KITH_CONTROL_LEASE_H
#define KITH_CONTROL_LEASE_H
/*
 * The leases that instances of a service with `partition: quorum` need to run: one row of table lease for each slot,
 * decided by a majority of the voters (catalog/voters.h, kv/grant_request.h). So two sides of a partition never run the
 * same slot.
 *
 *     start   a process starts when its host is granted the lease, with a higher fencing number each time
 *     keep    its host renews the lease every LEASE_RENEW_INTERVAL. It lasts LEASE_TERM from the time of the request
 *     lapse   the instance stops when the lease expires: this host signals it LEASE_STOP_MARGIN before, and kith-run
 *             stops it independently of the daemon
 *     end     once it has exited, its host releases the lease, and another host may take it immediately
 *
 * Another host may take an unrenewed lease when it has certainly expired: the holder counts from its request, and the
 * other host counts from when it first saw the row, which is later, and adds a margin (catalog/leases.h). Each write
 * names the number that it follows, so only one contender gets the lease, and never one that missed a renewal.
 *
 * A service that is removed and created again, or created on both sides of a partition, has two ids. So each decision
 * also writes a second row, for the slot of the service's name, and needs both to be free. Those rows are never
 * deleted. A run of a job with `partition: quorum` holds the lease of the job's one slot.
 *
 * Terms use the clock that keeps running while a host is suspended (turn.boot_us).
 */
#include "core/control/common/context.h"

struct local_instance;
struct local_instances;

#define LEASE_TERM           (12 * KITH_SEC) /* longer than a daemon restart takes */
#define LEASE_RENEW_INTERVAL (3 * KITH_SEC)
/* a grant for an older request does not allow a start */
#define LEASE_REQUEST_MAX_AGE (4 * KITH_SEC)
#define LEASE_RETRY           (500 * KITH_MS) /* interval for repeating an unanswered request */
#define LEASE_STOP_MARGIN     (200 * KITH_MS) /* the instance is stopped this long before the expiry */
#define LEASE_REPORT_DELAY    (1 * KITH_SEC) /* a shorter wait is not shown in the instance's row */
#define LEASE_KILL_MARGIN     (1 * KITH_SEC) /* time to kill all processes after the grace period */
/* A stopping daemon waits this long for a release to be decided. */
#define LEASE_RELEASE_TIMEOUT (3 * KITH_SEC)

bool lease_is_needed(const struct local_instance *i);
/* For PHASE_IDLE, as the last precondition of a start. Requests the lease, and returns true once it is granted. */
bool lease_may_start(struct local_instances *locals, struct context *c, struct turn *t,
                     struct local_instance *i, kith_time *at_us);
/* Renews the lease while a process runs, stops the process before the lease expires, and releases the lease
 * afterwards. Lowers *at_us to when to call again. */
void lease_reconcile(struct local_instances *locals, struct context *c, struct turn *t,
                     struct local_instance *i, kith_time *at_us);

#endif
