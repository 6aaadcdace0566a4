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
    struct bytes series; /* the name; refused if longer than LAYOUT_NAME_MAX bytes */
    uint64_t value;      /* METRIC_NONE records a gap, but keeps the column */
    uint8_t unit;        /* opaque; stored with the name */
    bool adds_up;        /* coarser steps hold the sum instead of the mean */
};

/* `memory` must be aligned for any type, and is borrowed until history_close(). Returns 0, LAYOUT_FOREIGN or
 * LAYOUT_OTHER_VERSION. */
int history_open(struct history **ret, void *memory, size_t bytes);
void history_close(struct history *h); /* accepts NULL */

/* Adds measurements taken at `wall_s` (Unix time). A point replaces an earlier one of its series in the same step.
 * Returns the number of points refused for an invalid name or for lack of a column. */
size_t history_add(struct history *h, uint64_t wall_s, const struct history_point *points,
                   size_t n);

struct history_series {
    uint32_t column;
    struct bytes name; /* borrowed until the next history_add() */
    uint8_t unit;
};

/* Iterates over the series by name. Start with *at = 0. Returns false at the end. */
bool history_next(const struct history *h, uint32_t *at, struct history_series *ret);

#endif
