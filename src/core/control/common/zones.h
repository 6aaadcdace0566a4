#ifndef KITH_CONTROL_ZONES_H
#define KITH_CONTROL_ZONES_H
/*
 * A cache of the time zones that jobs use, from this host's tzdata. A zone is read on first use, and again after
 * TZ_CACHE_REFRESH, since time zone rules change.
 */
#include "core/state/turn.h"
#include "lib/calendar/tz.h"

#define ZONES_REFRESH KITH_HOUR
#define ZONES_MAX     64u /* Beyond this, zones are evicted and must be read again. */

struct zone {
    struct bytes name; /* owned */
    struct tz *tz;     /* NULL if not loaded yet, or if the zone does not exist. */
    bool read_done;    /* A read has completed, successfully or not. */
    kith_time requested_us;
};

struct zones { /* A zeroed struct is valid and empty. */
    struct zone *items;
    uint32_t count;
};

void zones_deinit(struct zones *z);

enum zones_result {
    ZONES_KNOWN,
    ZONES_PENDING, /* A read is in progress; retry in a later turn. */
    ZONES_NONE,    /* this host has no such zone */
};

/* *ret is valid for this turn. An empty name means UTC, for which *ret is NULL. */
enum zones_result zones_get(struct zones *z, struct turn *t, struct bytes name,
                            const struct tz **ret);
void zones_on_read(struct zones *z, struct turn *t, const struct event_zone_read *e);

#endif
