#ifndef KITH_CONTROL_LEASE_EXPIRY_H
#define KITH_CONTROL_LEASE_EXPIRY_H
/*
 * Records that a service's lease has expired.
 *
 * Each host counts a lease from when it first saw the row (catalog/leases.h), so a host that has just started or joined
 * would wait a whole term for a lease that expired long ago. A voter that sees a lease expire therefore asks the
 * majority to mark the row as ended. That is as safe as taking the lease: the voter has waited just as long, and the
 * request fails if the row was written since.
 */
#include "core/state/turn.h"

#define LEASE_EXPIRY_RETRY (1 * KITH_SEC)

struct context;
struct key_store;

/* On a voter, proposes marking expired leases as ended. Returns the next deadline. */
kith_time lease_expiry_reconcile(struct key_store *store, struct context *c, struct turn *t);

#endif
