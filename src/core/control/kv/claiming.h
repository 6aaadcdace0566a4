#ifndef KITH_CONTROL_CLAIMING_H
#define KITH_CONTROL_CLAIMING_H
/*
 * Requests the job runs that this host is to start (catalog/claims.h) from the proposer for keys, which decides with a
 * majority of the voters (proposer.h). The response is the row, which replicates to every host. Until it arrives, the
 * request is repeated every CLAIMING_RETRY; a duplicate request for a run leaves the row unchanged. Leases
 * (host/lease.h) are requested in the same way, at the times that their module chooses.
 */
#include "core/state/turn.h"
#include "core/wire/gen/service.h"

#define CLAIMING_RETRY (250 * KITH_MS)

struct context;
struct key_store;
struct locals;

/* Sends the run claims and lease requests that are due. Returns when to call again. */
kith_time claiming_settle(struct key_store *store, struct locals *locals, struct context *c,
                          struct turn *t);
/* Proposes a row of table lease, for any kind of lease. */
void claiming_lease(struct key_store *store, struct context *c, struct turn *t, struct bytes key,
                    const struct lease_row *row);
/* Handles claim_run from another host. */
void claiming_receive(struct key_store *store, struct context *c, struct turn *t,
                      const struct incoming *in);
/* Handles claim_lease from another host. */
void claiming_receive_lease(struct key_store *store, struct context *c, struct turn *t,
                            const struct incoming *in);

#endif
