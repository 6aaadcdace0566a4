#include "core/control/services/slot_addresses.h"

#include "core/control/catalog/service_status.h"
#include "lib/base/url.h"
#include "lib/base/variables.h"

/* The port that the host assigned, or else the port in the specification; 0 if unknown. */
static uint32_t port_of(const struct catalog *c, const struct service *s,
                        const struct instance_row *row, struct bytes name)
{
    const struct service_spec *spec = startable_spec(c, s);

    for (uint32_t k = 0; row && k < row->ports_n; k++) {
        if (bytes_equal(row->ports[k].name, name))
            return row->ports[k].port;
    }
    for (uint32_t k = 0; spec && k < spec->ports_n; k++) {
        if (bytes_equal(spec->ports[k].name, name))
            return spec->ports[k].port;
    }
    return 0;
}

static struct bytes host_of(const struct catalog *c, const struct placement *p,
                            const struct instance_row *row)
{
    const struct member *m = members_get(c->members, &p->row.node);

    if (row && row->addr.len)
        return row->addr;
    return m && m->row ? m->row->host : (struct bytes){0};
}

void slot_address_print(struct buf *out, const struct catalog *c, const struct service *s,
                        struct bytes slot_and_port)
{
    uint32_t number;
    struct bytes name;

    if (!variable_parse_slot(slot_and_port, &number, &name))
        return;
    struct slot slot = slot_ordinal(number);
    const struct placement *p = s ? catalog_placement(s, &slot) : NULL;
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;
    struct arena mem = {0};
    const struct instance_row *row = i ? instance_decode(i, &mem) : NULL;
    struct bytes host = p ? host_of(c, p, row) : (struct bytes){0};
    uint32_t port = host.len ? port_of(c, s, row, name) : 0;

    if (port)
        hostport_print(out, host, port);
    else
        buf_printf(out, "slot-%u.invalid:1", (unsigned)number);
    arena_deinit(&mem);
}
