#ifndef KITH_CONTROL_WRITE_LEASE_H
#define KITH_CONTROL_WRITE_LEASE_H
/*
 * Fencing for volumes with automatic failover: the home (the host with the writable data) may write only while it holds
 * a lease. Each host has one row in table `lease` for all its volumes. As with a slot's lease (host/lease.h), the
 * holder counts from its request, and other hosts from when they first saw the row.
 *
 * The holder chooses each term: the longest `data.lease` of its volumes, a slot's term and a grace period while it has
 * a writer that cannot be frozen, or the announced downtime before a restart of its daemon. kith-run may miss a
 * renewal, so a shorter one makes the other hosts wait for the remainder of its predecessor.
 *
 * To take over, a standby first revokes the home's expired lease, which raises its fencing number, and then changes the
 * volume's home. Both steps are compare-and-swap decisions of a majority, so they fail if the standby has missed a
 * renewal.
 *
 * The old home can reacquire its lease at any time, with the raised number. It may use a volume only while that number
 * is at most the volume's `term`, so it must first raise the term in the volume table. That change competes with the
 * promotion for the same version of the table, and only one of them takes effect.
 *
 * A home gives up single volumes by raising the number itself, after it has raised the terms of those that it keeps.
 */
#include "core/control/storage/volume_ctx.h"

#define WRITE_LEASE_RESTART_MAX (120 * KITH_SEC)
/* A stopping daemon waits this long for the lease that covers its restart. */
#define WRITE_LEASE_RESTART_WAIT (3 * KITH_SEC)

struct lease_timing {
    kith_time term_us;
    bool has_grace, covers_restart;
};

struct write_lease { /* valid when zeroed */
    /* Identifies this daemon run's requests, because timestamps from an earlier boot are meaningless. */
    struct ulid run_id;
    uint64_t request_seq, granted_seq; /* sequence numbers of rows */
    struct lease_timing requested, granted;
    /* The next renewal is due. 0: no set needs it; the caller clears it before each step. */
    kith_time deadline_us;
    kith_time retry_us;   /* when to resend the last request */
    int64_t writable_ms;  /* on the wall clock: the latest expiry that a writer may have received */
    kith_time granted_us; /* when the lease was last renewed */
    kith_time
        fenced_us; /* on the boot clock: by then, writers without a further renewal have stopped */
    kith_time
        downtime_us; /* not 0: the daemon is stopping, and is expected back within this time */
    bool
        delays_restart; /* the lease does not cover that yet; the caller clears it before each step */
};

/* Acquires or renews this host's lease, and updates context.pool. Returns whether the host holds a fresh lease. */
bool write_lease_renew(struct volume_ctx *w);
/* Whether a renewal only moves the expiry of a fresh lease, so that no decision about a volume waits for it. */
bool write_lease_is_routine(const struct volume_ctx *w);
/* Renews such a lease between reconcile steps, and requests one if anything else happens to it. Returns whether the
 * expiry has moved. */
bool write_lease_extend(struct volume_ctx *w);
/* Revokes the lease of a volume's home after it has expired. Returns true once the home is fenced off from the
 * volume. */
bool write_lease_revoke(struct volume_ctx *w, const struct volume *v);

#endif
