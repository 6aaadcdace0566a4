#include "core/control/host/ports.h"

#include "lib/base/mem.h"
#include "lib/base/plant.h"

#include <assert.h>

void ports_init(struct ports *p, uint16_t low, uint16_t high)
{
    *p = (struct ports){.low = low, .high = high, .next = low};
}

void ports_deinit(struct ports *p)
{
    mem_free(p->uses);
}

static struct port_use *find_use(const struct ports *p, uint16_t port)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->uses[i].port == port)
            return &p->uses[i];
    }
    return NULL;
}

static void remove_use(struct ports *p, size_t index)
{
    assert(index < p->count);
    p->uses[index] = p->uses[--p->count];
}

static void forget_avoided(struct ports *p, kith_time now_us)
{
    for (size_t i = p->count; i-- > 0;) {
        if (ulid_is_zero(&p->uses[i].instance) && p->uses[i].until_us <= now_us)
            remove_use(p, i);
    }
}

static void add_use(struct ports *p, struct port_use use)
{
    assert(!find_use(p, use.port));
    p->uses = mem_grow(p->uses, p->count + 1, sizeof(*p->uses));
    p->uses[p->count++] = use;
}

uint16_t ports_allocate(struct ports *p, const struct ulid *instance, kith_time now_us)
{
    if (!p->low || p->high < p->low)
        return 0;
    forget_avoided(p, now_us);
    if (PLANTED(PLANT_PORT_TWICE))
        return p->low;
    for (uint32_t tries = 0; tries <= (uint32_t)(p->high - p->low); tries++) {
        uint16_t port = p->next;

        assert(port >= p->low && port <= p->high);
        p->next = port == p->high ? p->low : (uint16_t)(port + 1);
        if (find_use(p, port))
            continue;
        add_use(p, (struct port_use){.port = port, .instance = *instance});
        return port;
    }
    return 0;
}

bool ports_reserve(struct ports *p, uint16_t port, const struct ulid *instance, kith_time now_us)
{
    const struct port_use *use;

    forget_avoided(p, now_us);
    use = find_use(p, port);
    if (use)
        return ulid_equal(&use->instance, instance);
    add_use(p, (struct port_use){.port = port, .instance = *instance});
    return true;
}

void ports_avoid(struct ports *p, uint16_t port, kith_time now_us)
{
    struct port_use *use = find_use(p, port);

    if (use)
        *use = (struct port_use){.port = port, .until_us = now_us + PORT_AVOID_TIME};
}

void ports_release(struct ports *p, const struct ulid *instance)
{
    for (size_t i = p->count; i-- > 0;) {
        if (ulid_equal(&p->uses[i].instance, instance))
            remove_use(p, i);
    }
}
