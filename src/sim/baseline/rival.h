#ifndef KITH_SIM_RIVAL_H
#define KITH_SIM_RIVAL_H
/*
 * `kith-sim --rival`: a run with SWIM members (swim.h) instead of Kith's, in the same virtual network, with the same
 * scenario and the same measurements. All members know each other at the start.
 *
 * Over connections, the first ping pays for the handshake, and a lost packet delays frames. Over datagrams it loses
 * them. The supported scenario faults are `cut`, `heal`, `loss`, `power`, `kill`, `deaf`, `dumb`, `pause`, `resume` and
 * `pauses`. Only the members' views of each other are examined: there are no rows, services or disks.
 */
#include "sim/world.h"

/* options->scenario is required. An unsupported fault is reported as a violation. */
void rival_run(const struct world_options *options, struct world_result *ret);

#endif
