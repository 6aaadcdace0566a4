#include "core/control/network/inbound_ports.h"

#include "core/control/endpoints/ingress.h"
#include "core/control/network/network.h"
#include "core/network/network_range.h"

/* Programs on loopback addresses are beyond the firewall. */
static bool listens_externally(const struct port_listeners *all, uint16_t port)
{
    for (uint32_t k = 0; k < all->items_n; k++) {
        const struct host_port *at = &all->items[k].host_port;

        if (at->port == port && at->protocol == PORT_PROTOCOL_TCP && !ipv4_is_loopback(at->address))
            return true;
    }
    return false;
}

/* `uri` is SCHEME://HOST:PORT, perhaps with a path. Returns 0 if it has no port. */
static uint16_t parse_port(struct bytes uri, uint8_t separator)
{
    size_t at = uri.len;
    uint16_t port = 0;

    while (at > 0 && uri.data[at - 1] != separator)
        at--;
    for (; at < uri.len && uri.data[at] >= '0' && uri.data[at] <= '9'; at++)
        port = (uint16_t)(10 * port + uri.data[at] - '0');
    return port;
}

const uint16_t *inbound_ports_list(const struct context *c, const struct state *state,
                                   struct arena *mem, uint32_t *ret_n)
{
    static const enum addr_role roles[] = {ADDR_ROLE_PROBE, ADDR_ROLE_PUB, ADDR_ROLE_BULK};
    const struct member *self = members_get(c->catalog.members, &c->self);
    const struct port_listeners *listeners = &c->network->listeners;
    size_t roles_n = sizeof(roles) / sizeof(*roles);
    uint16_t *ports = arena_array(mem, roles_n + 1, sizeof(*ports));

    *ret_n = 0;
    if (!self || !self->row || !listeners->items_n)
        return ports;
    struct ingress_settings ingress = ingress_effective_settings(state, mem);
    /* A site with a certificate may do without plain HTTP. */
    uint16_t served =
        listens_externally(listeners, ingress.https_port) ? ingress.https_port : ingress.http_port;

    if (ingress_wants_configured_ports(c, state) && ingress_selects_host(&ingress, self) &&
        listens_externally(listeners, served))
        ports[(*ret_n)++] = served;
    if (members_count(c->catalog.members) == 1 || c->network->plan.inbound_address)
        return ports; /* nobody connects, or only through the tunnel */
    for (size_t k = 0; k < roles_n; k++) {
        uint16_t port = parse_port(member_uri(self, roles[k]), ':');

        if (listens_externally(listeners, port))
            ports[(*ret_n)++] = port;
    }
    return ports;
}

bool inbound_ports_is_ingress_closed(const struct metric_value *samples, uint32_t samples_n,
                                     const struct state *state)
{
    struct arena mem = {0};
    bool is_closed = false;

    for (uint32_t k = 0; k < samples_n && !is_closed; k++) {
        struct bytes series = samples[k].series;

        if (!bytes_starts(series, bytes_str(INBOUND_PORTS_CLOSED)))
            continue;
        struct ingress_settings ingress = ingress_effective_settings(state, &mem);
        uint16_t port = parse_port(series, '/');

        is_closed = port == ingress.http_port || port == ingress.https_port;
    }
    arena_deinit(&mem);
    return is_closed;
}
