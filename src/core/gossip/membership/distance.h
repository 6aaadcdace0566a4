#ifndef KITH_GOSSIP_DISTANCE_H
#define KITH_GOSSIP_DISTANCE_H
/* The response to get_rtt: the distances between members, from the coordinates in the registry (coordinates.h). */
#include "core/gossip/membership/gossip_request.h"

void distance_asked(const struct request *r, struct turn *t, const struct incoming *in);

#endif
