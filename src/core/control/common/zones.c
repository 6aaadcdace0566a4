#include "core/control/common/zones.h"

#include "lib/base/mem.h"

#include <assert.h>

static void free_zone(struct zone *zone)
{
    tz_free(zone->tz);
    mem_free((void *)(uintptr_t)zone->name.data);
}

void zones_deinit(struct zones *z)
{
    for (uint32_t k = 0; k < z->count; k++)
        free_zone(&z->items[k]);
    mem_free(z->items);
}

static struct zone *find_zone(const struct zones *z, struct bytes name)
{
    for (uint32_t k = 0; k < z->count; k++) {
        if (bytes_equal(z->items[k].name, name))
            return &z->items[k];
    }
    return NULL;
}

static struct zone *add_zone(struct zones *z, struct bytes name)
{
    if (z->count == ZONES_MAX) { /* Evict the first entry. */
        free_zone(&z->items[0]);
        z->items[0] = z->items[--z->count];
    }
    assert(z->count < ZONES_MAX);
    z->items = mem_grow(z->items, z->count + 1, sizeof(*z->items));
    z->items[z->count] = (struct zone){.name = bytes_of(mem_copy(name.data, name.len), name.len)};
    return &z->items[z->count++];
}

enum zones_result zones_get(struct zones *z, struct turn *t, struct bytes name,
                            const struct tz **ret)
{
    struct zone *zone = name.len ? find_zone(z, name) : NULL;

    *ret = NULL;
    if (!name.len)
        return ZONES_KNOWN;
    if (!zone || t->now_us >= zone->requested_us + ZONES_REFRESH) {
        zone = zone ? zone : add_zone(z, name);
        zone->requested_us = t->now_us;
        effects_add(t->out, &(struct effect){.kind = EFFECT_READ_ZONE, .read_zone = name});
    }
    *ret = zone->tz;
    if (zone->tz)
        return ZONES_KNOWN;
    return zone->read_done ? ZONES_NONE : ZONES_PENDING;
}

void zones_on_read(struct zones *z, struct turn *t, const struct event_zone_read *e)
{
    struct zone *zone = find_zone(z, e->name);
    struct tz *tz = zone && e->data.len ? tz_new(e->data) : NULL;

    if (!zone)
        return;
    if (!tz && !zone->read_done)
        effect_log(
            t->out, LOG_WARN_,
            "this host has no time zone " BYTES_FMT
            ": jobs that use it wait until another host schedules them (is tzdata installed?)",
            BYTES_ARG(e->name));
    if (tz) { /* If a refresh fails, keep the old rules. */
        tz_free(zone->tz);
        zone->tz = tz;
    }
    zone->read_done = true;
}
