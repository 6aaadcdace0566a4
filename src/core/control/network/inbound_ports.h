#ifndef KITH_CONTROL_NETWORK_INBOUND_PORTS_H
#define KITH_CONTROL_NETWORK_INBOUND_PORTS_H
/*
 * Lists the TCP ports that this host's firewall must not close: those of the daemon, if other hosts connect to it, and
 * the one on which the ingress serves. The path checks cover the tunnel and the mesh (path_report.h).
 */
#include "core/control/common/context.h"
#include "core/wire/wire_metric.h"

#define INBOUND_PORTS_CLOSED                                                                       \
    "kith/closed_port/" /* and its number: a sample for each listed port that is closed */

/* The result is in `mem`. */
const uint16_t *inbound_ports_list(const struct context *c, const struct state *state,
                                   struct arena *mem, uint32_t *ret_n);

/* Whether the last samples say that the firewall closes the port of the ingress. */
bool inbound_ports_is_ingress_closed(const struct metric_value *samples, uint32_t samples_n,
                                     const struct state *state);

#endif
