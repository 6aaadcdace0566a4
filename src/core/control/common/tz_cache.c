#include "core/control/common/tz_cache.h"

#include "lib/base/mem.h"

#include <assert.h>

static void free_zone(struct tz_cache_entry *zone)
{
    tz_free(zone->tz);
    mem_free((void *)(uintptr_t)zone->name.data);
}

void tz_cache_deinit(struct tz_cache *cache)
{
    for (uint32_t k = 0; k < cache->count; k++)
        free_zone(&cache->items[k]);
    mem_free(cache->items);
}

static struct tz_cache_entry *find_zone(const struct tz_cache *cache, struct bytes name)
{
    for (uint32_t k = 0; k < cache->count; k++) {
        if (bytes_equal(cache->items[k].name, name))
            return &cache->items[k];
    }
    return NULL;
}

static struct tz_cache_entry *add_zone(struct tz_cache *cache, struct bytes name)
{
    if (cache->count == TZ_CACHE_MAX) { /* Evict the first entry. */
        free_zone(&cache->items[0]);
        cache->items[0] = cache->items[--cache->count];
    }
    assert(cache->count < TZ_CACHE_MAX);
    cache->items = mem_grow(cache->items, cache->count + 1, sizeof(*cache->items));
    cache->items[cache->count] =
        (struct tz_cache_entry){.name = bytes_of(mem_copy(name.data, name.len), name.len)};
    return &cache->items[cache->count++];
}

enum tz_cache_result tz_cache_get(struct tz_cache *cache, struct turn *t, struct bytes name,
                                  const struct tz **ret)
{
    struct tz_cache_entry *zone = name.len ? find_zone(cache, name) : NULL;

    *ret = NULL;
    if (!name.len)
        return TZ_CACHE_FOUND;
    if (!zone || t->now_us >= zone->requested_us + TZ_CACHE_REFRESH) {
        zone = zone ? zone : add_zone(cache, name);
        zone->requested_us = t->now_us;
        effects_add(t->out, &(struct effect){.kind = EFFECT_READ_ZONE, .read_zone = name});
    }
    *ret = zone->tz;
    if (zone->tz)
        return TZ_CACHE_FOUND;
    return zone->read_done ? TZ_CACHE_NOT_FOUND : TZ_CACHE_PENDING;
}

void tz_cache_on_read(struct tz_cache *cache, struct turn *t, const struct event_zone_read *e)
{
    struct tz_cache_entry *zone = find_zone(cache, e->name);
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
