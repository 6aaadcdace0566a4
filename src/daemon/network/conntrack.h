#ifndef KITH_DAEMON_CONNTRACK_H
#define KITH_DAEMON_CONNTRACK_H
/*
 * Moves clients to another backend. A changed nftables table affects only new connections, so this deletes the
 * connection tracking entries of:
 *
 * - UDP flows and unanswered TCP connects whose backend was removed; the next packet picks another;
 * - UDP flows that began before their port was published;
 * - all flows from or to a container that has exited, or whose host is gone.
 *
 * In the last case a client on this host may wait for a response forever, so its socket is destroyed too. Established
 * connections to a container that is only unhealthy, or whose kithd is down, are kept.
 */
#include "core/wire/gen/network.h"

/* Whether the change from one plan (the desired network configuration of this host) to the next can leave such
 * entries. */
bool conntrack_needs_sweep(const struct network_plan *before, const struct network_plan *plan);
void conntrack_sweep(const struct network_plan *plan);

#endif
