#ifndef KITH_CONTROL_GATEWAYS_H
#define KITH_CONTROL_GATEWAYS_H
/*
 * Which members carry a bridge, and the addresses of gateways. The candidates are the members with the tag
 * `gateway=yes`, or all members if none has it. GATEWAYS_CARRIERS live candidates are chosen by rendezvous hashing of
 * (bridge, node). So every host knows them without a message, and a dead one is replaced as soon as its loss is known.
 * While members with different versions are alive, the latest versions are preferred, since earlier ones lack some
 * bridge features.
 */
#include "core/state/members.h"
#include "lib/base/arena.h"
#include "lib/base/default_ports.h"

#define GATEWAYS_CARRIERS 2u
#define GATEWAYS_ABOVE    ((unsigned)PORT_OFFSET(PORT_BRIDGE))
#define GATEWAYS_TOLD     8u /* addresses of members that another cluster gets */

/* This member may carry bridges. */
bool gateways_is_one(const struct members *members, const struct ulid *node);
/* Its place among those that carry this bridge, from 0; GATEWAYS_CARRIERS: it does not. */
uint32_t gateways_rank(const struct members *members, struct bytes bridge, const struct ulid *node);

/* Where this cluster's gateways are, by their own addresses; in mem. */
uint32_t gateways_own(const struct members *members, const struct bytes **ret, struct arena *mem);

/* HOST, HOST:PORT or tcp://HOST:PORT as a URI in mem; len 0: it is none of these. */
struct bytes gateways_uri(struct bytes text, struct arena *mem);
/* HOST:PORT at which the gateway of a URI takes calls (endpoints/relayed.h): the port above; in mem. len 0: there is
 * none. */
struct bytes gateways_relay(struct bytes uri, struct arena *mem);
/* The host of a URI is an address that only its own network knows. */
bool gateways_is_private(struct bytes uri);

#endif
