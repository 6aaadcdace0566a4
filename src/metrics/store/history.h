#ifndef KITH_HISTORY_HISTORY_H
#define KITH_HISTORY_HISTORY_H
/*
 * Time series in a file of fixed size (layout.h), which the caller has mapped. There are four rings, each coarser and
 * longer than the previous one. New values go into the first ring, and each time the unfinished rows of the others are
 * recomputed from it. So a crash loses only the values that were not added yet.
 *
 * Rows are kept in the order in which they were added, each with its wall-clock time. A clock step causes a gap, or two
 * rows for the same time, which read as their mean. It removes nothing.
 *
 * A series gets a column when it is first added. If none is free, it takes the column of the least recently updated
 * series, but never that of a series that is still being updated.
 */
#include "lib/base/bytes.h"
#include "metrics/store/layout.h"

struct history;

extern const struct layout_shape history_shape; /* 500 series in 20 MiB, up to 60 days */

struct history_point {
    struct bytes series; /* its name: up to LAYOUT_NAME_MAX bytes; longer ones are refused */
    uint64_t value;      /* METRIC_NONE: none now, and its column stays */
    uint8_t unit;        /* kept with the name for the caller */
    bool adds_up;        /* in a longer step its values are added, else their mean is taken */
};

/* `memory` is used until history_close(), and aligned for any type. 0, LAYOUT_FOREIGN or LAYOUT_OTHER_VERSION. */
int history_open(struct history **ret, void *memory, size_t bytes);
void history_close(struct history *h); /* NULL: nothing */

/* What was measured at this time (seconds since 1970). Points of a step that was added to already replace those.
 * Returns how many had no room. */
size_t history_add(struct history *h, uint64_t wall_s, const struct history_point *points,
                   size_t n);

struct history_series {
    uint32_t column;
    struct bytes name; /* borrowed until the next history_add() */
    uint8_t unit;
};

/* In the order of their names: begin with *at 0. False: no more. */
bool history_next(const struct history *h, uint32_t *at, struct history_series *ret);

#endif
