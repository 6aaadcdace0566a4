#ifndef KITH_CONTROL_FENCING_H
#define KITH_CONTROL_FENCING_H
/*
 * Keeps instances off volumes that a standby may have taken over. storage/write_lease.h says how a host gets its lease.
 *
 * Every instance that mounts a volume of a copy set runs under kith-run's lease timer. While the set has no automatic
 * failover that lease is unlimited, so failover can be switched on without a restart.
 */
#include "core/control/host/local.h"

#define FENCING_GRACE                                                                              \
    (5 * KITH_SEC) /* at most, after the end of the lease: the failover waits for it */

struct context;

/* Whether it mounts a volume of a copy set. */
bool fencing_applies(const struct context *c, const struct local *i);
/* Whether this host is the volume's home and has it in its place. */
bool fencing_is_open(const struct context *c, const struct volume *v);
/* Why nothing may start on it now, to follow "waits for the volume NAME"; NULL: it may. */
const char *fencing_awaits(const struct context *c, const struct turn *t, const struct volume *v);
/* Whether what runs on it has to stop. */
bool fencing_forbids(const struct context *c, const struct turn *t, const struct volume *v);

/* Fills in the lease of i->run, also that of `partition: quorum`. */
void fencing_begin(const struct context *c, struct local *i);
/* Tells kith-run of a renewal. `at_us` is lowered to when fencing_forbids() may change by time alone. */
void fencing_settle(const struct context *c, struct turn *t, struct local *i, kith_time *at_us);

#endif
