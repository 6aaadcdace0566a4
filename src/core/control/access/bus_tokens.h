#ifndef KITH_CONTROL_BUS_TOKENS_H
#define KITH_CONTROL_BUS_TOKENS_H
/*
 * Lets clients with a bearer token (token holders) use the message bus, which is NATS. Each token is a separate NATS
 * user. The user's key derives from the ring secret (shared by all hosts) and the token's hash, and its permissions
 * from the token's roles (core/auth/bus_permissions.h). When the permissions change, the servers reload their accounts
 * and drop the connections and subscriptions that are no longer allowed.
 *
 * Servers know only the tokens that have requested their key (table bus_holder): most tokens never use the bus, and
 * each change makes all servers reload their configuration.
 */
#include "core/control/access/access_requests.h"

#define BUS_TOKENS_MAX 256u
/* Total size of all holders' permissions; beyond it, no holder or name is added. */
#define BUS_TOKENS_BYTES (96u << 10)

struct bus_tokens {  /* zero-initialize before use */
    bool up_to_date; /* the catalog's bus_users match the current rows and roles */
    /* wall-clock time when the first of their tokens expires; 0 if none does */
    int64_t first_expiry_ms;
};

/* Call when a row of a rolebook table or of table bus_holder has changed. */
void bus_tokens_on_row(struct bus_tokens *h, struct context *c, const struct turn *t,
                       const struct row *row);
/* Rebuilds the bus users if they are outdated. Returns the next deadline. */
kith_time bus_tokens_reconcile(struct bus_tokens *h, struct context *c, const struct turn *t);

/* Handles a decoded get_bus_key request. */
void bus_tokens_get_key(struct access_call *a, const void *request);

#endif
