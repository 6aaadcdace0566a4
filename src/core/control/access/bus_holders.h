#ifndef KITH_CONTROL_BUS_HOLDERS_H
#define KITH_CONTROL_BUS_HOLDERS_H
/*
 * Token holders on the message bus. Each is a separate user, whose key derives from the ring's secret and the token's
 * hash, and whose permissions derive from its roles (core/auth/bus_permissions.h). When these change, the servers
 * reload their accounts and drop the connections and subscriptions that are no longer allowed.
 *
 * Servers know only the tokens that have requested their key (table bus_holder): most tokens never use the bus, and
 * each change makes all servers reload their configuration.
 */
#include "core/control/access/access_requests.h"

#define BUS_HOLDERS_MAX   256u
#define BUS_HOLDERS_BYTES (96u << 10) /* of their rights together; beyond it nobody gets more */

struct bus_holders {  /* a zeroed one is valid */
    bool made;        /* the catalog's bus_users are as rows and roles say, */
    int64_t until_ms; /* and no token of them expires before; wall clock, 0: none does */
};

/* A row of the rolebook or of table bus_holder has changed. */
void bus_holders_row(struct bus_holders *h, struct context *c, const struct turn *t,
                     const struct row *row);
/* Returns when to come again. */
kith_time bus_holders_settle(struct bus_holders *h, struct context *c, const struct turn *t);

/* Message get_bus_key, decoded. */
void bus_holders_answer(struct access_ask *a, const void *request);

#endif
