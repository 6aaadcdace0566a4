#ifndef KITH_CONTROL_FENCING_H
#define KITH_CONTROL_FENCING_H
/*
 * Keeps instances off volumes that a standby host may have taken over. storage/write_lease.h describes how a host gets
 * its lease.
 *
 * Every instance that mounts a pooled (replicated) volume runs under the lease timer of its supervisor, kith-run. While
 * the volume has no automatic failover that lease is unlimited, so failover can be switched on without a restart.
 *
 * When the lease expires, the instance is frozen, and a new lease thaws it. So a short lease costs no restarts. Some
 * instances are stopped instead, and need a lease with a grace period: those that release 0.3.0 has started, those with
 * `partition: quorum`, and processes in a plain pool, whose host may give them no cgroup.
 */
#include "core/control/host/local_instance.h"

/* Maximum grace period after the lease expires. A failover waits this long. */
#define FENCING_GRACE (5 * KITH_SEC)
/* The same for an instance that should have been frozen. */
#define FENCING_SHORT_GRACE (500 * KITH_MS)

struct context;

/* Whether the instance mounts a pooled volume. */
bool fencing_applies(const struct context *c, const struct local_instance *i);
/* Whether this host has opened the volume's pool generation. Always true for a volume outside the pool. */
bool fencing_is_pool_open(const struct context *c, const struct volume *v);
/* Whether the volume fails over automatically, and this host cannot rule out that it has. */
bool fencing_may_have_lost(const struct context *c, const struct turn *t, const struct volume *v);
/* Whether a fault keeps this host from writing to the volume (storage/copy_withdrawal.h). */
bool fencing_is_withdrawn(const struct context *c, const struct volume *v);
/* Whether the instance runs or is about to run under the write lease, and cannot be frozen. */
bool fencing_needs_grace(const struct context *c, const struct local_instance *i);
/* Whether the instance continues on this leaving host until the move of its volumes stops it. */
bool fencing_awaits_handover(const struct context *c, const struct local_instance *i);
/* Returns why the instance may not start on the volume now, as a suffix for "waits for the volume NAME", or NULL. */
const char *fencing_wait_reason(const struct context *c, const struct turn *t,
                                const struct local_instance *i, const struct volume *v);
/* Whether the instance must stop, because the lease for the volume is expiring. */
bool fencing_must_stop(const struct context *c, const struct turn *t,
                       const struct local_instance *i, const struct volume *v);
/* Sets the lease expiry in i->run, from the volumes and from `partition: quorum`. */
void fencing_prepare_start(const struct context *c, struct local_instance *i);
/* Sends lease renewals to kith-run, and reports a frozen instance. Lowers *at_us to the expiry. */
void fencing_reconcile(struct context *c, struct turn *t, struct local_instance *i,
                       kith_time *at_us);

/* Whether another cluster may start the instance's service without waiting for it (catalog/replicas.h). If it has
 * volumes, it then gets at most FENCING_REALM_GRACE to exit. */
#define FENCING_REALM_GRACE (4 * KITH_SEC)
bool fencing_has_lost_realm(const struct context *c, const struct local_instance *i);

#endif
