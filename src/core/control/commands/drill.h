#ifndef KITH_CONTROL_DRILL_H
#define KITH_CONTROL_DRILL_H
/*
 * A drill (`kith realm takeover --drill`) is a failover test of a realm, a set of services and keys that two clusters
 * share. The standby cluster starts a separate copy of the realm. Services run as drill-NAME, with KITH_DRILL=1, and
 * refer to each other by these names. A copy of the keys is below drill/. Jobs are omitted, and so is everything that
 * is visible from outside: ingress names, published ports, backups, and exports to other clusters. A stack runs as
 * drill-STACK, on internal networks and on clones of its volumes (storage/drill_volumes.h).
 *
 * The services are applied as a user would apply them, so anything that this cluster lacks is reported immediately.
 * core/control/federation/standby/drills.h tracks them afterwards.
 */
#include "core/control/commands/command.h"

/* Handles a take_realm request. Returns false, without responding, unless it requests a drill of a known realm. */
bool drill_handle_request(struct control *c, struct turn *t, const struct incoming *in);

#endif
