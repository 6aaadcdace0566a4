#ifndef KITH_CONTROL_NETWORK_ATTACHMENT_H
#define KITH_CONTROL_NETWORK_ATTACHMENT_H
/*
 * Decides which containers may reach each other: those that share a network. Two containers share a network if both
 * list its name, and they are in the same stack or one of them lists it as external. Two stacks that use one name by
 * accident therefore stay apart.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

static inline bool spec_is_private(const struct service_spec *spec)
{
    return spec && spec->network.mode == NETWORK_MODE_PRIVATE;
}

/* The stack and networks of a private service, without an address. It borrows from `spec` and `mem`. A service that
 * lists no network is on the default network of its stack. */
struct network_attachment attachment_of(const struct service_spec *spec, struct arena *mem);

/* Whether `a` is attached to `network`, which a service of `stack` lists. */
bool attachment_is_on(const struct network_attachment *a, struct bytes stack,
                      const struct network_use *network);
bool attachments_share_network(const struct network_attachment *a,
                               const struct network_attachment *b);
/* Whether the stacks and network lists are equal, so that the containers can share a link group. */
bool attachments_match(const struct network_attachment *a, const struct network_attachment *b);
bool attachment_is_internal(const struct network_attachment *a);

/* Whether the service has IPv6 at the edges of its private networks, on hosts that have IPv6. */
bool spec_uses_ipv6(const struct service_spec *spec);
bool port_uses_ipv6(const struct published_port *port, const struct service_spec *spec);
/* Whether a container of the service may connect to the outside over IPv6. */
bool attachment_has_ipv6(const struct network_attachment *a, const struct service_spec *spec);

/* The default host name of a container, 12 characters as with Docker. Allocated in `mem`. */
struct bytes attachment_hostname(const struct ulid *instance, struct arena *mem);

/* A copy in lower case; empty if the text cannot be a name in DNS and /etc/hosts. */
struct bytes attachment_normalize_name(struct bytes text, struct arena *mem);

#endif
