#include "core/control/network/attachment.h"

#include "lib/base/ascii.h"
#include "lib/base/capabilities.h"

#define HOSTNAME_LEN 12u /* placement/slot_identity.h preserves this part of an id */

struct network_attachment attachment_of(const struct service_spec *spec, struct arena *mem)
{
    struct network_attachment a = {.stack = spec->stack.name,
                                   .networks = spec->network.networks,
                                   .networks_n = spec->network.networks_n};

    if (a.networks_n)
        return a;
    struct network_use *only = arena_alloc(mem, sizeof(*only));

    only->name = bytes_str(a.stack.len ? arena_printf(mem, BYTES_FMT "_default", BYTES_ARG(a.stack))
                                       : "default");
    a.networks = only;
    a.networks_n = 1;
    return a;
}

bool attachment_is_on(const struct network_attachment *a, struct bytes stack,
                      const struct network_use *network)
{
    for (uint32_t k = 0; k < a->networks_n; k++) {
        if (bytes_equal(a->networks[k].name, network->name) &&
            (a->networks[k].external || network->external || bytes_equal(a->stack, stack)))
            return true;
    }
    return false;
}

bool attachments_share_network(const struct network_attachment *a,
                               const struct network_attachment *b)
{
    for (uint32_t k = 0; k < b->networks_n; k++) {
        if (attachment_is_on(a, b->stack, &b->networks[k]))
            return true;
    }
    return false;
}

bool attachments_match(const struct network_attachment *a, const struct network_attachment *b)
{
    if (!bytes_equal(a->stack, b->stack) || a->networks_n != b->networks_n)
        return false;
    for (uint32_t k = 0; k < a->networks_n; k++) {
        const struct network_use *x = &a->networks[k], *y = &b->networks[k];

        if (!bytes_equal(x->name, y->name) || x->external != y->external ||
            x->internal != y->internal)
            return false;
    }
    return true;
}

bool attachment_is_internal(const struct network_attachment *a)
{
    for (uint32_t k = 0; k < a->networks_n; k++) {
        if (!a->networks[k].internal)
            return false;
    }
    return true;
}

bool spec_uses_ipv6(const struct service_spec *spec)
{
    return spec->network.ipv6 || (spec->stack.docker_defaults && !spec->network.no_ipv6);
}

bool port_uses_ipv6(const struct published_port *port, const struct service_spec *spec)
{
    return port->protocol == PORT_PROTOCOL_TCP && !port->address.len && spec_uses_ipv6(spec);
}

static bool manages_its_network(const struct container_spec *container)
{
    uint64_t net_admin = capabilities_parse(bytes_str("NET_ADMIN"));
    bool manages = container->privileged;

    for (uint32_t k = 0; k < container->cap_add_n; k++)
        manages |= (capabilities_parse(container->cap_add[k]) & net_admin) != 0;
    return manages;
}

/* A VPN client that expects Docker's IPv4-only network would let IPv6 bypass its tunnel, so it has to ask. */
bool attachment_has_ipv6(const struct network_attachment *a, const struct service_spec *spec)
{
    return a->group && !attachment_is_internal(a) && spec_uses_ipv6(spec) &&
           (spec->network.ipv6 || !manages_its_network(&spec->container));
}

struct bytes attachment_hostname(const struct ulid *instance, struct arena *mem)
{
    struct ulid_text text = ulid_text(instance);

    return attachment_normalize_name(bytes_of(text.s + ULID_TEXT_LEN - HOSTNAME_LEN, HOSTNAME_LEN),
                                     mem);
}

struct bytes attachment_normalize_name(struct bytes text, struct arena *mem)
{
    uint8_t *lower = arena_alloc(mem, text.len + 1);

    for (size_t k = 0; k < text.len; k++) {
        uint8_t c = text.data[k];

        lower[k] = c = c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
        if (!ascii_is_lower_alnum(c) && c != '-' && c != '_' && c != '.')
            return (struct bytes){0};
    }
    return bytes_of(lower, text.len);
}
