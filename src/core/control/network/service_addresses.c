#include "core/control/network/service_addresses.h"

#include "core/control/catalog/service_status.h"
#include "core/control/network/attachment.h"
#include "core/control/placement/coordinator.h"
#include "core/network/network_range.h"
#include "core/state/hash.h"
#include "lib/base/default_ports.h"

#include <stdlib.h>

#define ASSIGNED_PORTS (PORT_PUBLISHED_LAST - PORT_PUBLISHED_FIRST + 1)

struct address_pool {
    struct network_range range;
    uint8_t *indexes; /* bitmap of the address indexes in use */
    bool ports[2][ASSIGNED_PORTS];
    int64_t now_ms;
    struct arena *mem;
};

static bool reserve_index(struct address_pool *p, uint32_t index)
{
    if (!range_is_service_index(p->range, index) || p->indexes[index / 8] >> index % 8 & 1)
        return false;
    p->indexes[index / 8] |= (uint8_t)(1u << index % 8);
    return true;
}

/* Marks ports as used. */
static void mark_ports(struct address_pool *p, const struct published_port *want, uint32_t first)
{
    for (uint32_t port = first; port <= first + want->extra_ports && port <= PORT_PUBLISHED_LAST;
         port++) {
        if (port >= PORT_PUBLISHED_FIRST)
            p->ports[want->protocol][port - PORT_PUBLISHED_FIRST] = true;
    }
}

static bool reserve_ports(struct address_pool *p, const struct published_port *want, uint32_t first)
{
    if (first < PORT_PUBLISHED_FIRST || first + want->extra_ports > PORT_PUBLISHED_LAST)
        return false;
    for (uint32_t port = first; port <= first + want->extra_ports; port++) {
        if (p->ports[want->protocol][port - PORT_PUBLISHED_FIRST])
            return false;
    }
    mark_ports(p, want, first);
    return true;
}

/* Reserves the address and ports recorded in the service's row, unless they are already reserved. */
static void reserve_recorded(struct address_pool *p, struct private_service *s, uint16_t *ports)
{
    if (!reserve_index(p, s->row.index))
        s->row.index = 0;
    for (uint32_t k = 0; k < s->spec->network.publish_n; k++) {
        const struct published_port *want = &s->spec->network.publish[k];

        for (uint32_t j = 0; j < s->row.ports_n && !ports[k]; j++) {
            const struct assigned_port *recorded = &s->row.ports[j];

            if (recorded->container_port == want->container_port &&
                recorded->protocol == want->protocol && reserve_ports(p, want, recorded->port))
                ports[k] = recorded->port;
        }
    }
}

/* Assigns the address and ports that are still missing. A new address claim gets the current time, so it never wins
 * against one that this host has not received yet. */
static void assign_missing(struct address_pool *p, struct private_service *s, uint16_t *ports)
{
    const struct network_spec *spec = &s->spec->network;
    struct assigned_port *assigned = arena_array(p->mem, spec->publish_n, sizeof(*assigned));
    uint64_t hash = hash64(s->spec->name) >> 1;
    uint32_t count = range_service_count(p->range);

    for (uint32_t k = 0; k < count && !s->row.index; k++) {
        if (reserve_index(p, (uint32_t)((hash + k) % count))) {
            s->row.index = (uint32_t)((hash + k) % count);
            s->row.claimed_ms = p->now_ms;
        }
    }
    s->address = s->row.index ? range_service_address(p->range, s->row.index) : 0;
    s->row.ports = assigned;
    s->row.ports_n = 0;
    for (uint32_t k = 0; k < spec->publish_n; k++) {
        const struct published_port *want = &spec->publish[k];

        for (uint32_t j = 0; j < ASSIGNED_PORTS && !ports[k]; j++) {
            uint32_t port = PORT_PUBLISHED_FIRST + (uint32_t)((hash + j) % ASSIGNED_PORTS);

            ports[k] = reserve_ports(p, want, port) ? (uint16_t)port : 0;
        }
        if (!want->port && ports[k])
            assigned[s->row.ports_n++] = (struct assigned_port){
                want->container_port, want->extra_ports, want->protocol, ports[k]};
    }
}

struct claim {
    struct private_service *service;
    uint16_t *ports;
};

static int compare_claim_age(const void *a, const void *b)
{
    const struct private_service *x = ((const struct claim *)a)->service;
    const struct private_service *y = ((const struct claim *)b)->service;

    if (x->row.claimed_ms != y->row.claimed_ms)
        return x->row.claimed_ms < y->row.claimed_ms ? -1 : 1;
    return ulid_compare(&x->service->id, &y->service->id);
}

static void assign_addresses(struct address_pool *p, const struct private_services *all)
{
    struct claim *claims = arena_array(p->mem, all->count, sizeof(*claims));

    for (uint32_t k = 0; k < all->count; k++) {
        const struct network_spec *spec = &all->items[k].spec->network;
        uint16_t *ports = arena_array(p->mem, spec->publish_n, sizeof(*ports));

        for (uint32_t j = 0; j < spec->publish_n; j++) {
            ports[j] = spec->publish[j].port;
            if (ports[j])
                mark_ports(p, &spec->publish[j], ports[j]);
        }
        all->items[k].ports = ports;
        claims[k] = (struct claim){&all->items[k], ports};
    }
    if (all->count > 1)
        qsort(claims, all->count, sizeof(*claims), compare_claim_age);
    for (uint32_t k = 0; k < all->count; k++)
        reserve_recorded(p, claims[k].service, claims[k].ports);
    for (uint32_t k = 0; k < all->count; k++)
        assign_missing(p, claims[k].service, claims[k].ports);
}

struct private_services private_services_read(const struct catalog *c, const struct turn *t,
                                              struct network_range range, struct arena *mem)
{
    struct private_services all = {0};
    const struct service *s;
    uint32_t capacity = 0;

    SERVICES_FOREACH(s, c)
    capacity += s->uses_network;
    all.items = arena_array(mem, capacity, sizeof(*all.items));
    SERVICES_FOREACH(s, c)
    {
        if (!s->uses_network || !service_exists(c, s))
            continue;
        const struct service_spec *spec =
            spec_is_private(serving_spec(c, s)) ? serving_spec(c, s) : startable_spec(c, s);

        if (!spec_is_private(spec))
            continue;
        struct private_service *one = &all.items[all.count++];
        struct wire_error err;
        struct row row;

        one->service = s;
        one->spec = spec;
        one->versions = transition_list_serving(c, s, mem);
        one->networks = attachment_of(one->spec, mem);
        if (!state_get_into(t->state, TABLE_ID_SERVICE_ADDRESS, ulid_bytes(&s->id), &row) ||
            service_address_row_decode(&one->row, row.value, mem, &err) != 0)
            one->row = (struct service_address_row){0};
    }
    struct address_pool pool = {.range = range,
                                .indexes = arena_alloc(mem, range_service_count(range) / 8),
                                .now_ms = t->wall_us / KITH_MS,
                                .mem = mem};

    assign_addresses(&pool, &all);
    return all;
}

const struct private_service *private_services_find(const struct private_services *all,
                                                    const struct ulid *id)
{
    uint32_t from = 0, to = all->count;

    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        int order = ulid_compare(&all->items[middle].service->id, id);

        if (order == 0)
            return &all->items[middle];
        if (order < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return NULL;
}

void private_services_record(const struct private_services *all, struct context *c, struct turn *t)
{
    struct buf value = {0};

    for (uint32_t k = 0; k < all->count; k++) {
        const struct ulid *id = &all->items[k].service->id;
        struct ulid coordinator;
        struct row stored;

        buf_reset(&value);
        service_address_row_encode(&value, &all->items[k].row);
        if (!all->items[k].address ||
            (state_get_into(t->state, TABLE_ID_SERVICE_ADDRESS, ulid_bytes(id), &stored) &&
             bytes_equal(stored.value, buf_bytes(&value))))
            continue;
        if (coordinator_find(&c->catalog, id, &coordinator) && ulid_equal(&coordinator, &c->self))
            (void)state_put(t->state, TABLE_ID_SERVICE_ADDRESS, ulid_bytes(id), buf_bytes(&value),
                            /* major= */ 0, /* expires_ms= */ 0);
    }
    buf_deinit(&value);
}
