#ifndef KITH_CONTROL_LEASE_H
#define KITH_CONTROL_LEASE_H
/*
 * Leases, which an instance of a service with `partition: quorum` runs by: rows of table lease, one for each slot,
 * that more than half of the voters decide about (catalog/voters.h, kv/claiming.h). So two sides of a cut never run
 * one slot.
 *
 *     start   a process starts when its host was granted the lease for it, with a higher fencing number each time
 *     keep    its host has the lease renewed every LEASE_RENEW. It lasts LEASE_TERM from when its host asked
 *     lapse   when that is over the instance ends: this host tells it to LEASE_LAST before, and kith-run does so by
 *             itself, whatever became of the daemon
 *     end     once it has ended its host says so, and another one may have the lease at once
 *
 * A lease that is not renewed is another's when its term is surely over: its host counted from when it asked, the
 * other one counts from when it first knew of the row, which is later, and somewhat longer (catalog/leases.h). Each
 * write of the row names the number that it follows on, so of several that want it one gets it, and none that did not
 * know of a renewal.
 *
 * A service that is removed and created again, or created on both sides of a partition, has two ids. So each decision
 * also writes a second row, for the slot of the service's name, and needs both to be free. Those rows are never
 * deleted. A run of a job with `partition: quorum` holds the lease of the job's one slot.
 *
 * Terms are counted by the clock that goes on while a host is suspended (turn.boot_us).
 */
#include "control/common/context.h"

struct local;
struct locals;

#define LEASE_TERM  (12 * KITH_SEC) /* a daemon that restarts is away for less */
#define LEASE_RENEW (3 * KITH_SEC)
#define LEASE_FRESH (4 * KITH_SEC)  /* a process starts by none that was asked for earlier */
#define LEASE_AGAIN (500 * KITH_MS) /* what is not answered is asked again */
#define LEASE_LAST  (200 * KITH_MS) /* before its end it is renewed no more */
#define LEASE_QUIET (1 * KITH_SEC)  /* nobody need hear that it is waited for */
#define LEASE_SPARE (1 * KITH_SEC)  /* after its grace, until everything is killed */
#define LEASE_ENDED (3 * KITH_SEC)  /* a daemon that ends waits so long until others know */

/* Whether this instance needs one. */
bool lease_is_needed(const struct local *i);
/* PHASE_IDLE, and all else is there. False: it waits for its lease. */
bool lease_may_start(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                     kith_time *at_us);
/* Renews it while there is a process, ends that in time, and gives the lease back. `at_us` is lowered to when to come
 * again. */
void lease_settle(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                  kith_time *at_us);

#endif
