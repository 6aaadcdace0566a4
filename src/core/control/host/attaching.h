#ifndef KITH_CONTROL_ATTACHING_H
#define KITH_CONTROL_ATTACHING_H
/*
 * Connects the containers of this host to their private networks.
 *
 * A container gets an address and a link group before it starts, and starts only when the daemon has applied a plan
 * that contains both. It keeps them across restarts while its networks stay the same. Addresses are given out in turn,
 * so that other hosts have long forgotten one before it is used again.
 */
#include "core/control/host/local.h"

static inline bool attaching_has_namespace(const struct service_spec *spec)
{
    return spec && spec->network.mode != NETWORK_MODE_HOST;
}

/* Takes over what the row of an earlier daemon says. */
void attaching_load(struct local *i, const struct network_attachment *from);

/* PHASE_IDLE. True: it cannot start yet, or it was refused because this host cannot connect it. */
bool attaching_awaits(struct locals *locals, struct context *c, struct turn *t, struct local *i);

/* PHASE_UP. Why it has to restart: its address or the namespace that it shares is gone. NULL: it does not. */
const char *attaching_is_lost(const struct locals *locals, const struct context *c,
                              const struct local *i);

/* What kith-run needs. It borrows from the specification and the context. */
struct network_start attaching_start(const struct context *c, const struct local *i);

#endif
