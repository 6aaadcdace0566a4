#ifndef KITH_CONTROL_ACME_ORDERS_H
#define KITH_CONTROL_ACME_ORDERS_H
/*
 * Obtains the certificates that are due (order_policy.h). It sends tasks to the daemon's ACME thread, which runs the
 * ACME client lego.
 *
 * One live host, preferably an ingress host with lego, starts the tasks. That choice only avoids useless work. A
 * duplicate order is prevented by a lease on the domain name, which a majority of the voters grants
 * (kv/grant_request.h):
 *
 * 1. The host checks that the name leads to this cluster.
 * 2. It takes the lease with the next fence (fencing token), and renews the lease while lego runs.
 * 3. It stores the result with that fence in the name's row.
 *
 * The lease is never released. A host treats it as free once it has the row with that fence, so a host without the
 * result cannot order again. Until then the lease is "unfinished". Its holder continues with the same run of lego after
 * a restart. Other hosts wait until the lease has expired, and then run lego again. lego can neither resume an order
 * nor fetch its certificate, so only the CA can avoid a second order then: Let's Encrypt returns the account's pending
 * order.
 *
 * A certificate that a service supplies is imported: validated and copied into the same row, without a lease. So a bad
 * secret never replaces a working certificate.
 */
#include "core/control/catalog/certificate_rows.h"
#include "core/control/common/context.h"

#define ACME_ORDERS_MAX       4u
#define ACME_ORDERS_LEASE_TTL (30 * KITH_SEC)
#define ACME_ORDERS_LEGO_POLL (15 * KITH_SEC) /* between two checks for a missing lego */

struct key_store;

struct order_task {
    enum order_phase {
        ORDER_FREE,
        ORDER_IMPORTING,
        ORDER_CHECKING,
        ORDER_ACQUIRING_LEASE,
        ORDER_RUNNING
    } phase;
    struct ulid id;
    struct ulid cert_id; /* certificate_id() */
    uint64_t version;    /* of the secret that is imported, or the hash of the CA's URL */
    struct lease_row lease_request;
    kith_time next_request_us, give_up_us;
};

struct acme_orders { /* valid and idle when zeroed */
    struct order_task tasks[ACME_ORDERS_MAX];
    kith_time paused_until_us; /* no task starts before this time */
    kith_time next_prune_us;
};

/* Starts the tasks that are due, and requests or renews their leases. Returns the next deadline. */
kith_time acme_orders_reconcile(struct acme_orders *o, struct key_store *store, struct context *c,
                                struct turn *t, struct certificates *all);
void acme_orders_on_result(struct acme_orders *o, struct context *c, struct turn *t,
                           struct certificates *all, const struct acme_result *result);

/* The lease of an order that has no result yet, or NULL. */
const struct observed_lease *acme_orders_find_unfinished(const struct catalog *c,
                                                         const struct site_certificate *cert);
/* Whether every live host has reported that it has no lego. */
bool acme_orders_lack_lego(const struct context *c, const struct state *state);

#endif
