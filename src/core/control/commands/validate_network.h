#ifndef KITH_CONTROL_VALIDATE_NETWORK_H
#define KITH_CONTROL_VALIDATE_NETWORK_H
/* Validates the network settings of one service of a request, and that no other service has a port that it wants. */
#include "core/control/commands/validate.h"

#define VALIDATE_PUBLISHED_MAX 16384u /* ports of one service; kithd binds a socket for each */

/* Returns false with the cause and the remedy in *why. */
bool validate_network(const struct catalog *c, const struct apply *request,
                      const struct service_spec *spec, struct buf *why);
/* Refuses ports that a service newly publishes if a program on some host already listens on them. Returns as
 * validate_apply(). */
bool validate_listeners(const struct catalog *c, const struct state *state,
                        const struct apply *request, struct validate_error *err);

#endif
