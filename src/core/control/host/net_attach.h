#ifndef KITH_CONTROL_NET_ATTACH_H
#define KITH_CONTROL_NET_ATTACH_H
/*
 * Attaches the containers of this host to their private networks, like a CNI plugin's address management.
 *
 * Before a container starts, it gets an address from this host's block (a /24), and a link group: a number shared by
 * the containers on the same networks. The start waits until the daemon has applied a plan (the host's network
 * configuration) with that address and group. Both are kept across restarts while the container's networks stay the
 * same. Addresses are assigned round robin, so that other hosts have long forgotten an address before it is reused.
 */
#include "core/control/host/local_instance.h"

static inline bool net_attach_has_namespace(const struct service_spec *spec)
{
    return spec && spec->network.mode != NETWORK_MODE_HOST;
}

/* Replaces the instance's attachment with a deep copy of `from`, such as the one in its stored row. */
void net_attach_set(struct local_instance *i, const struct network_attachment *from);

/* For PHASE_IDLE. Prepares the instance's network. Returns true if the instance cannot start yet, or was refused
 * because this host cannot connect it. */
bool net_attach_must_wait(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i);

/* For PHASE_UP. Returns why the instance must restart (its address or shared namespace is gone), or NULL. */
const char *net_attach_restart_reason(const struct local_instances *locals, const struct context *c,
                                      const struct local_instance *i);

/* Returns the network settings for kith-run. They borrow from the specification and the context. */
struct network_start net_attach_get_settings(const struct context *c,
                                             const struct local_instance *i);

#endif
