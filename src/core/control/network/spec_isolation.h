#ifndef KITH_CONTROL_SPEC_ISOLATION_H
#define KITH_CONTROL_SPEC_ISOLATION_H
/*
 * A host reaches every private network, and so would any program on the host's network. A service that is applied
 * without the permission `run` on `node:*` is therefore confined: its sockets get a mark, and the nftables rules let
 * that mark reach only the private services of its own stack. Its plain processes also get a user id of their own.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

/* Returns a shallow copy of `specs` in `mem`, with network.confined, dedicated_uid and container.login set for the
 * sender of the request. */
const struct service_spec *spec_isolation_apply(const struct catalog *c, struct turn *t,
                                                const struct incoming *in,
                                                const struct service_spec *specs, uint32_t n,
                                                struct arena *mem);

#endif
