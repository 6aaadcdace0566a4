#ifndef KITH_CONTROL_DRAIN_OBSTACLE_H
#define KITH_CONTROL_DRAIN_OBSTACLE_H
/*
 * Tells which instances cannot leave a drained host, and whether the drain waits for them. It moves nothing.
 *
 * A completed drain means that the host can be switched off. So it waits for an instance that has nowhere to go. The
 * exception is a server of the message bus while the servers on other hosts are a healthy majority: three servers on
 * three hosts can never move, and the bus is made to survive the loss of one.
 */
#include "core/control/common/context.h"
#include "core/control/placement/ranking.h"

/* Returns why no other host can take the slot, or NULL. Its host counts as drained. Affinity rules are no obstacle,
 * because the services that they name may move too. */
const char *drain_obstacle_find(const struct context *c, const struct service *s,
                                const struct placement *p, struct ranking *ranking);

/* Whether the service is the message bus, and has a server on `node` that a drain leaves there. With NULL, that is
 * any drained host. */
bool drain_obstacle_is_harmless(const struct context *c, const struct service *s,
                                const struct ulid *node);

#endif
