#include "core/control/network/port_claims.h"

#include "core/control/catalog/service_status.h"
#include "core/network/network_range.h"

static uint32_t address_of(const struct published_port *p)
{
    uint32_t address = 0;

    (void)ipv4_parse(&address, p->address);
    return address;
}

/* A claim covers the ports from `port` to `port + more`. */
unsigned port_overlap(const struct published_port *a, const struct published_port *b)
{
    unsigned first = a->port > b->port ? a->port : b->port;

    if (!a->port || !b->port || a->protocol != b->protocol ||
        first > (unsigned)a->port + a->extra_ports || first > (unsigned)b->port + b->extra_ports)
        return 0;
    return !address_of(a) || !address_of(b) || address_of(a) == address_of(b) ? first : 0;
}

static struct port_claims published_claims(const struct service_spec *spec)
{
    return (struct port_claims){spec->network.publish, spec->network.publish_n};
}

struct port_claims port_claims_from_spec(const struct service_spec *spec, struct arena *mem)
{
    struct published_port *fixed = NULL;
    uint32_t count = 0;

    if (spec->network.mode != NETWORK_MODE_HOST)
        return published_claims(spec);
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        if (!spec->ports[k].port)
            continue;
        fixed = fixed ? fixed : arena_array(mem, spec->ports_n, sizeof(*fixed));
        fixed[count++] = (struct published_port){.port = spec->ports[k].port};
    }
    return (struct port_claims){fixed, count};
}

struct port_claims port_claims_published(const struct catalog *c, const struct service *s)
{
    return s && s->uses_network && service_exists(c, s) ? published_claims(target_spec(c, s))
                                                        : (struct port_claims){0};
}

struct port_claims port_claims_list_all(const struct catalog *c, const struct state *state,
                                        const struct service *s, struct arena *mem)
{
    struct service_address_row chosen;
    struct wire_error err;
    struct row row;

    if (!s || !service_exists(c, s))
        return (struct port_claims){0};
    struct port_claims requested = port_claims_from_spec(target_spec(c, s), mem);

    if (!requested.count ||
        !state_get_into(state, TABLE_ID_SERVICE_ADDRESS, ulid_bytes(&s->id), &row) ||
        service_address_row_decode(&chosen, row.value, mem, &err) != 0)
        return requested;
    struct published_port *all = arena_array(mem, requested.count + chosen.ports_n, sizeof(*all));

    for (uint32_t k = 0; k < requested.count; k++)
        all[k] = requested.items[k];
    for (uint32_t k = 0; k < chosen.ports_n; k++)
        all[requested.count + k] =
            (struct published_port){.port = chosen.ports[k].port,
                                    .extra_ports = chosen.ports[k].extra_ports,
                                    .protocol = chosen.ports[k].protocol};
    return (struct port_claims){all, requested.count + chosen.ports_n};
}

const struct published_port *port_claims_find(struct port_claims all,
                                              const struct published_port *p)
{
    for (uint32_t k = 0; k < all.count; k++) {
        if (port_overlap(&all.items[k], p))
            return &all.items[k];
    }
    return NULL;
}

const struct published_port *port_claims_find_exact(struct port_claims all,
                                                    const struct published_port *p)
{
    for (uint32_t k = 0; k < all.count; k++) {
        const struct published_port *q = &all.items[k];

        if (q->port == p->port && q->extra_ports == p->extra_ports && q->protocol == p->protocol &&
            address_of(q) == address_of(p))
            return q;
    }
    return NULL;
}

bool port_claim_is_older(const struct published_port *a, const struct service *of_a,
                         const struct published_port *b, const struct service *of_b)
{
    return a->claimed_ms != b->claimed_ms ? a->claimed_ms < b->claimed_ms
                                          : ulid_compare(&of_a->id, &of_b->id) < 0;
}
