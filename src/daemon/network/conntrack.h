#ifndef KITH_DAEMON_CONNTRACK_H
#define KITH_DAEMON_CONNTRACK_H
/*
 * Moves clients to another backend. A changed nftables table affects only new connections, so this deletes the
 * connection tracking entries of:
 *
 * - UDP flows and unanswered TCP connects whose backend was removed; the next packet picks another;
 * - UDP flows that began before their port was published, and flows that began while it was asleep;
 * - all flows from or to a container that has exited, or whose host is gone.
 *
 * In the last case a client on this host may wait for a response forever, so its socket is destroyed too. Established
 * connections to a container that is only unhealthy, or whose kithd is down, are kept.
 */
#include "core/wire/gen/network.h"
#include "lib/base/buf.h"

/* Whether the change from one plan (the desired network configuration of this host) to the next can leave such
 * entries. */
bool conntrack_needs_sweep(const struct network_plan *before, const struct network_plan *plan);
/* Appends the packets (raw_packets.h) that reset the outside clients of the deleted connections to *challenges. */
void conntrack_sweep(const struct network_plan *plan, struct buf *challenges);

/* The published port that receives connections to this address of the host; NULL: none. */
const struct plan_port *conntrack_find_port(const struct network_plan *plan, struct host_port to);

/* Without `open`, the flow is opening, is a single UDP exchange, or has ended within about two minutes. */
typedef void conntrack_visitor(void *arg, const struct plan_port *port, bool open);
/* Visits each flow that this host passes from a published port to a running container. Returns 0 or an errno. */
int conntrack_visit_clients(const struct network_plan *plan, conntrack_visitor *visit, void *arg);

#endif
