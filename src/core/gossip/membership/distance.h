#ifndef KITH_GOSSIP_DISTANCE_H
#define KITH_GOSSIP_DISTANCE_H
/* Handles get_rtt. Round-trip times between members are estimated from their Vivaldi coordinates (coordinates.h),
 * and also measured where this peer is one end. */
#include "core/gossip/membership/gossip_request.h"

void distance_handle_get_rtt(const struct request *r, struct turn *t, const struct incoming *in);

#endif
