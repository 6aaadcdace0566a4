#ifndef KITH_CONTROL_VALIDATE_NETWORK_H
#define KITH_CONTROL_VALIDATE_NETWORK_H
/* Validates the network settings of one service of a request, and that no other service has a port that it wants. */
#include "core/control/commands/validate.h"

#define VALIDATE_PUBLISHED_MAX 16384u /* ports of one service; kithd binds a socket for each */

/* False: *why has the cause and the remedy. */
bool validate_network(const struct catalog *c, const struct apply *request,
                      const struct service_spec *spec, struct buf *why);
/* As validate_apply(), for ports that a service begins to publish and on which a program of some host listens. */
bool validate_listeners(const struct catalog *c, const struct state *state,
                        const struct apply *request, struct validate_error *err);

#endif
