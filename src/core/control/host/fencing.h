#ifndef KITH_CONTROL_FENCING_H
#define KITH_CONTROL_FENCING_H
/*
 * Keeps instances off volumes that a standby host may have taken over. storage/write_lease.h describes how a host gets
 * its lease.
 *
 * Every instance that mounts a pooled (replicated) volume runs under the lease timer of its supervisor, kith-run. While
 * the volume has no automatic failover that lease is unlimited, so failover can be switched on without a restart.
 */
#include "core/control/host/local_instance.h"

/* Maximum grace period after the lease expires. A failover waits this long. */
#define FENCING_GRACE (5 * KITH_SEC)

struct context;

/* Whether the instance mounts a pooled volume. */
bool fencing_applies(const struct context *c, const struct local_instance *i);
/* Whether this host has opened the volume's pool generation. Always true for a volume outside the pool. */
bool fencing_is_pool_open(const struct context *c, const struct volume *v);
/* Returns why no instance may start on the volume now, as a suffix for "waits for the volume NAME", or NULL. */
const char *fencing_wait_reason(const struct context *c, const struct turn *t,
                                const struct volume *v);
/* Whether the instances that use the volume must stop, because the lease is expiring. */
bool fencing_must_stop(const struct context *c, const struct turn *t, const struct volume *v);

/* Sets the lease expiry in i->run, from the volumes and from `partition: quorum`. */
void fencing_prepare_start(const struct context *c, struct local_instance *i);
/* Sends lease renewals to kith-run. Lowers *at_us to when the result of fencing_must_stop() may change. */
void fencing_reconcile(const struct context *c, struct turn *t, struct local_instance *i,
                       kith_time *at_us);

#endif
