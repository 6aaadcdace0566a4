#ifndef KITH_CONTROL_TZ_CACHE_H
#define KITH_CONTROL_TZ_CACHE_H
/*
 * A cache of the time zones that jobs use, from this host's tzdata. A zone is read on first use, and again after
 * TZ_CACHE_REFRESH, since time zone rules change.
 */
#include "core/state/turn.h"
#include "lib/calendar/tz.h"

#define TZ_CACHE_REFRESH KITH_HOUR
#define TZ_CACHE_MAX     64u /* Beyond this, zones are evicted and must be read again. */

struct tz_cache_entry {
    struct bytes name; /* owned */
    struct tz *tz;     /* NULL if not loaded yet, or if the zone does not exist. */
    bool read_done;    /* A read has completed, successfully or not. */
    kith_time requested_us;
};

struct tz_cache { /* A zeroed struct is valid and empty. */
    struct tz_cache_entry *items;
    uint32_t count;
};

void tz_cache_deinit(struct tz_cache *cache);

enum tz_cache_result {
    TZ_CACHE_FOUND,
    TZ_CACHE_PENDING,   /* A read is in progress; retry in a later turn. */
    TZ_CACHE_NOT_FOUND, /* this host has no such zone */
};

/* *ret is valid for this turn. An empty name means UTC, for which *ret is NULL. */
enum tz_cache_result tz_cache_get(struct tz_cache *cache, struct turn *t, struct bytes name,
                                  const struct tz **ret);
void tz_cache_on_read(struct tz_cache *cache, struct turn *t, const struct event_zone_read *e);

#endif
