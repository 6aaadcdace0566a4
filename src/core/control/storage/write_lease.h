#ifndef KITH_CONTROL_WRITE_LEASE_H
#define KITH_CONTROL_WRITE_LEASE_H
/*
 * Fencing for volumes with automatic failover: the home (the host with the writable data) may write only while it holds
 * a lease. Each host has one row in table `lease` for all its volumes, with the same timing as a slot's lease
 * (host/lease.h).
 *
 * To take over, a standby first revokes the home's expired lease, which raises its fencing number, and then changes the
 * volume's home. Both steps are compare-and-swap decisions of a majority, so they fail if the standby has missed a
 * renewal.
 *
 * The old home can reacquire its lease at any time, with the raised number. It may use a volume only while that number
 * is at most the volume's `term`, so it must first raise the term in the volume table. That change competes with the
 * promotion for the same version of the table, and only one of them takes effect.
 */
#include "core/control/storage/volume_ctx.h"

struct write_lease { /* valid when zeroed */
    /* Identifies this daemon run's requests, because timestamps from an earlier boot are meaningless. */
    struct ulid run_id;
    uint64_t request_seq;      /* sequence number of the last request */
    kith_time retry_us;        /* when to resend that request */
    kith_time granted_us;      /* when the lease was last renewed */
    kith_time revoke_retry_us; /* when to retry revocations */
};

/* Acquires or renews this host's lease, and updates context.pool. Returns whether the host holds a fresh lease. */
bool write_lease_renew(struct volume_ctx *w);
/* Revokes the lease of a volume's home after it has expired. Returns true once the home is fenced off from the
 * volume. */
bool write_lease_revoke(struct volume_ctx *w, const struct volume *v);

#endif
