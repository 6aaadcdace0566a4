#ifndef KITH_CONTROL_GATEWAYS_H
#define KITH_CONTROL_GATEWAYS_H
/*
 * Selects the gateways (carriers) of a bridge: the members that connect to the other cluster. Also handles gateway
 * addresses.
 *
 * The candidates are the members with the tag `gateway=yes`, or all members if none has it. GATEWAYS_CARRIERS live
 * candidates are chosen by rendezvous hashing of (bridge, node). So every host knows them without a message, and a dead
 * one is replaced as soon as its loss is known. While members with different versions are alive, the latest versions
 * are preferred, since earlier ones lack some bridge features.
 */
#include "core/state/members.h"
#include "lib/base/arena.h"
#include "lib/base/default_ports.h"

#define GATEWAYS_CARRIERS       2u
#define GATEWAYS_PORT_OFFSET    ((unsigned)PORT_OFFSET(PORT_BRIDGE))
#define GATEWAYS_ADVERTISED_MAX 8u /* Member addresses that are sent to another cluster. */

/* Whether the member may carry bridges. */
bool gateways_is_candidate(const struct members *members, const struct ulid *node);
/* Returns the member's rank among the bridge's carriers, from 0; GATEWAYS_CARRIERS if it is not a carrier. */
uint32_t gateways_rank(const struct members *members, struct bytes bridge, const struct ulid *node);

/* Lists the URIs of this cluster's gateways, derived from their member addresses, in mem. Returns their number. */
uint32_t gateways_list_own(const struct members *members, const struct bytes **ret,
                           struct arena *mem);

/* Converts HOST, HOST:PORT or tcp://HOST:PORT to a URI in mem; empty if the text is invalid. */
struct bytes gateways_parse_uri(struct bytes text, struct arena *mem);
/* Returns the HOST:PORT at which a gateway accepts relayed calls (endpoints/relayed.h): the URI's port plus 1.
 * Allocated in mem; empty if the URI is invalid. */
struct bytes gateways_relay_address(struct bytes uri, struct arena *mem);
/* Whether the URI's host is a private, link-local or loopback address. */
bool gateways_is_private(struct bytes uri);

#endif
