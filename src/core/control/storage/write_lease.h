#ifndef KITH_CONTROL_WRITE_LEASE_H
#define KITH_CONTROL_WRITE_LEASE_H
/*
 * The lease under which a host writes to volumes with automatic failover. It is one row of table lease for each host,
 * however many volumes that has, and is timed as a slot's (host/lease.h).
 *
 * A standby first revokes the home's expired lease, which raises its fencing number, and then changes the volume's
 * home. Both are decisions of a majority that name the row they replace, so a standby that has missed a renewal
 * achieves nothing.
 *
 * The host can get its lease again at any time, with the raised number. It may use a volume only while that number is
 * at most the volume's `term`, so it first has to raise the term in the table of volumes. That competes with the
 * promotion for the same version of the table, and only one of them takes effect.
 */
#include "core/control/storage/volume_work.h"

struct write_lease { /* a zeroed one is valid */
    struct ulid run; /* marks this daemon's requests: the clock of an earlier boot means nothing */
    uint64_t number; /* of the last request, */
    kith_time again_us;   /* and when to repeat it */
    kith_time granted_us; /* when it was last renewed */
    kith_time revoke_us;  /* when to repeat revocations */
};

/* Gets or renews this host's lease, and sets context.pool. Returns whether it has one. */
bool write_lease_keep(struct volume_work *w);
/* Revokes the lease of a volume's home once that has expired. True: nothing runs on the volume, or will. */
bool write_lease_revoke(struct volume_work *w, const struct volume *v);

#endif
