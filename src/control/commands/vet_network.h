#ifndef KITH_CONTROL_VET_NETWORK_H
#define KITH_CONTROL_VET_NETWORK_H
/* Validates the network settings of one service of a request, and that no other service has a port that it wants. */
#include "control/commands/vet.h"

#define VET_PUBLISHED_MAX 16384u /* ports of one service; kithd binds a socket for each */

/* False: *why has the cause and the remedy. */
bool vet_network(const struct catalog *c, const struct apply *request,
                 const struct service_spec *spec, struct buf *why);
/* As vet_apply(), for ports that a service begins to publish and on which a program of some host listens. */
bool vet_listeners(const struct catalog *c, const struct state *state, const struct apply *request,
                   struct vet_error *err);

#endif
