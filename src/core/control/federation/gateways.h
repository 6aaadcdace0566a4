#ifndef KITH_CONTROL_GATEWAYS_H
#define KITH_CONTROL_GATEWAYS_H
/*
 * Selects the gateways of a bridge (a peering with a remote cluster): the members that connect to that cluster. Also
 * parses gateway addresses.
 *
 * The candidates are the live members with the tag `gateway=yes`, or all live members if no member has the tag.
 * GATEWAYS_PER_BRIDGE of them are chosen by rendezvous hashing of (bridge, node). So every host computes the gateways
 * locally, and a gateway is replaced as soon as its failure is known. Members that run a newer version are preferred,
 * since older versions lack some bridge features.
 */
#include "core/state/members.h"
#include "lib/base/arena.h"
#include "lib/base/default_ports.h"

#define GATEWAYS_PER_BRIDGE     2u
#define GATEWAYS_PORT_OFFSET    ((unsigned)PORT_OFFSET(PORT_BRIDGE))
#define GATEWAYS_ADVERTISED_MAX 8u /* Member addresses that are sent to another cluster. */

/* Whether the member is eligible as a gateway. */
bool gateways_is_candidate(const struct members *members, const struct ulid *node);
/* Returns the member's rank among the bridge's gateways, from 0; GATEWAYS_PER_BRIDGE if it is not selected. */
uint32_t gateways_rank(const struct members *members, struct bytes bridge, const struct ulid *node);

/* Lists the URIs of this cluster's gateways, derived from their member addresses, in mem. Returns their number. */
uint32_t gateways_list_own(const struct members *members, const struct bytes **ret,
                           struct arena *mem);

/* Converts HOST, HOST:PORT or tcp://HOST:PORT to a URI in mem; empty if the text is invalid. */
struct bytes gateways_parse_uri(struct bytes text, struct arena *mem);
/* Returns the HOST:PORT at which a gateway accepts relayed calls (endpoints/remote_mesh.h): the URI's port plus 1.
 * Allocated in mem; empty if the URI is invalid. */
struct bytes gateways_relay_address(struct bytes uri, struct arena *mem);
/* Whether the URI's host is a private, link-local or loopback address. */
bool gateways_is_private(struct bytes uri);

#endif
