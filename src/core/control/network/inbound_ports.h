#ifndef KITH_CONTROL_NETWORK_INBOUND_PORTS_H
#define KITH_CONTROL_NETWORK_INBOUND_PORTS_H
/*
 * Lists the TCP ports that this host's firewall must not close: those of the daemon, if other hosts connect to it, and
 * the one on which the ingress serves. The path checks cover the tunnel and the mesh (path_report.h).
 */
#include "core/control/common/context.h"

/* The result is in `mem`. */
const uint16_t *inbound_ports_list(const struct context *c, const struct state *state,
                                   struct arena *mem, uint32_t *ret_n);

#endif
