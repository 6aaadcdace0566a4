#ifndef KITH_GOSSIP_RTT_QUERY_H
#define KITH_GOSSIP_RTT_QUERY_H
/* Handles get_rtt. Round-trip times between members are estimated from their Vivaldi coordinates (coordinates.h),
 * and also measured where this peer is one end. */
#include "core/gossip/membership/gossip_request.h"

void rtt_query_handle(const struct gossip_request *r, struct turn *t, const struct incoming *in);

#endif
