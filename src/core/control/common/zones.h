#ifndef KITH_CONTROL_ZONES_H
#define KITH_CONTROL_ZONES_H
/*
 * A cache of the time zones that jobs use, from this host's tzdata. A zone is read on first use, and again after
 * ZONES_AGAIN, since time zone rules change. Unused zones are not kept.
 */
#include "core/state/turn.h"
#include "lib/calendar/tz.h"

#define ZONES_AGAIN KITH_HOUR
#define ZONES_MAX   64u /* more are read each time anew */

struct zone {
    struct bytes name; /* owned */
    struct tz *tz;     /* NULL: not read yet, or not there */
    bool known;        /* it was read, or is not there */
    kith_time asked_us;
};

struct zones { /* a zeroed one is valid and empty */
    struct zone *items;
    uint32_t count;
};

void zones_deinit(struct zones *z);

enum zones_answer {
    ZONES_KNOWN,
    ZONES_ASKED, /* the turn after its answer will know it */
    ZONES_NONE,  /* this host has no such zone */
};

/* *ret: borrowed for this turn; NULL for UTC, which no name stands for. */
enum zones_answer zones_get(struct zones *z, struct turn *t, struct bytes name,
                            const struct tz **ret);
void zones_read(struct zones *z, struct turn *t, const struct event_zone_read *e);

#endif
