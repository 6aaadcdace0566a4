#ifndef KITH_CONTROL_GRANT_REQUEST_H
#define KITH_CONTROL_GRANT_REQUEST_H
/*
 * Requests grants (grants.h): the exclusive permission to start a job run (services/run_grants.h) or to hold a lease
 * (host/lease.h). Such a request, a "claim" on the wire, goes to the Paxos proposer, which decides with a majority of
 * the voters (proposer.h).
 *
 * There is no response: the result is a row that replicates to every host. Until the row arrives, the request for a run
 * is repeated every GRANT_REQUEST_RETRY; duplicates leave the row unchanged. The owners of leases schedule their own
 * retries.
 */
#include "core/state/turn.h"
#include "core/wire/gen/service.h"

#define GRANT_REQUEST_RETRY (250 * KITH_MS)

struct context;
struct key_store;
struct local_instances;

/* Sends the local instances' run and lease requests that are due. Returns when to call again. */
kith_time grant_request_send_due(struct key_store *store, struct local_instances *locals,
                                 struct context *c, struct turn *t);
/* Proposes a row of table lease, for any kind of lease. */
void grant_request_lease(struct key_store *store, struct context *c, struct turn *t,
                         struct bytes key, const struct lease_row *row);
/* Handles claim_run from another host. */
void grant_request_on_run(struct key_store *store, struct context *c, struct turn *t,
                          const struct incoming *in);
/* Handles claim_lease from another host. */
void grant_request_on_lease(struct key_store *store, struct context *c, struct turn *t,
                            const struct incoming *in);

#endif
