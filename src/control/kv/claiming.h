#ifndef KITH_CONTROL_CLAIMING_H
#define KITH_CONTROL_CLAIMING_H
/*
 * Asks for runs of jobs that this host is to start (catalog/claims.h): of the peer that decides about keys, which has
 * more than half of the voters behind it (proposer.h). The answer is the row, as everybody hears of it. Until that has
 * come it is asked for again every CLAIMING_AGAIN; asked twice for the same run, the row stays as it is. Leases
 * (host/lease.h) are asked for in the same way, whenever that module says so.
 */
#include "state/turn.h"
#include "wire/gen/service.h"

#define CLAIMING_AGAIN (250 * KITH_MS)

struct context;
struct key_store;
struct locals;

/* Returns when to come again. */
kith_time claiming_settle(struct key_store *store, struct locals *locals, struct context *c,
                          struct turn *t);
/* The row of table lease is to be so, whatever the lease is of. */
void claiming_lease(struct key_store *store, struct context *c, struct turn *t, struct bytes key,
                    const struct lease_row *row);
/* Message claim_run, of another host. */
void claiming_receive(struct key_store *store, struct context *c, struct turn *t,
                      const struct incoming *in);
/* Message claim_lease, of another host. */
void claiming_receive_lease(struct key_store *store, struct context *c, struct turn *t,
                            const struct incoming *in);

#endif
