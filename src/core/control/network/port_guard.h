#ifndef KITH_CONTROL_NETWORK_PORT_GUARD_H
#define KITH_CONTROL_NETWORK_PORT_GUARD_H
/*
 * This host's part in `kith cluster firewall`. While that is on, it tells the daemon who may connect
 * (EFFECT_PORT_FILTER, for core/network/port_filter.h), publishes the result, and knocks at all members (EFFECT_KNOCK).
 * It knocks again when a member or a setting has changed, because a host that has rebooted has forgotten all knocks.
 *
 * The rows need no majority, so the firewall of a host that is cut off can be opened on that host. Each host has its
 * own row of openings, so that two of them never conflict.
 *
 * While the firewall is off, the cost is one flag test per step.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/firewall.h"

/* Keys in table cluster. A node id follows the last two. */
#define PORT_GUARD_KEY         "firewall"
#define PORT_GUARD_OPEN_PREFIX PORT_GUARD_KEY "/open/"
#define PORT_GUARD_HOST_PREFIX PORT_GUARD_KEY "/host/"

#define PORT_GUARD_KNOCK_US     (30 * KITH_SEC)
#define PORT_GUARD_KNOCK_MIN_US KITH_SEC

struct port_guard { /* valid when zeroed */
    bool active;    /* the daemon has a plan that restricts */
    bool current;   /* nothing has changed since the last plan */
    bool knock_due;
    uint64_t plan_hash;
    kith_time replan_us, knocked_us;
    struct buf status; /* the daemon's port_filter_status, encoded; empty: none yet */
};

void port_guard_deinit(struct port_guard *g);

/* Call for every changed row. */
void port_guard_on_row(struct port_guard *g, struct context *c, const struct turn *t,
                       const struct row *row);
/* Handles EVENT_PORT_FILTER. */
void port_guard_on_status(struct port_guard *g, struct context *c, const struct turn *t,
                          const struct port_filter_status *status);
/* Returns the next deadline. */
kith_time port_guard_reconcile(struct port_guard *g, struct context *c, struct turn *t);

/* ---- the rows; results are in `mem` ---- */

struct firewall_settings port_guard_read_settings(const struct state *state, struct arena *mem);
/* The openings that have not ended, from all rows whose key has this prefix. */
struct firewall_openings port_guard_read_openings(const struct state *state, struct bytes prefix,
                                                  struct arena *mem);
/* Why the member's ports are open although the firewall is on. Empty if they are restricted. */
struct bytes port_guard_read_problem(const struct state *state, const struct member *m,
                                     struct arena *mem);
struct bytes port_guard_make_key(const char *prefix, const struct ulid *node, struct arena *mem);

#endif
