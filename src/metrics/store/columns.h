#ifndef KITH_HISTORY_COLUMNS_H
#define KITH_HISTORY_COLUMNS_H
/* In the history file (layout.h), a row holds the values of all series at one time, one column per series. This
 * module assigns the columns: it has an index by name, and chooses a column to reuse for a new series. */
#include "metrics/store/history.h"

#define COLUMNS_NONE UINT32_MAX

struct columns {
    struct layout_entry *entries; /* points into the file */
    uint32_t max, count;
    uint16_t *by_name; /* the columns in use, sorted by name */
    /* per column: the last row of the finest ring buffer that it was written in */
    uint32_t *last_row;
};

/* Frees the columns of damaged entries. */
void columns_init(struct columns *c, const struct layout *l);
void columns_deinit(struct columns *c);

uint32_t columns_find(const struct columns *c, struct bytes name);
/* Assigns a column to a new series: a free one, or one that was written neither in row number `row` nor in the
 * previous row. `since` is the series' first row in each ring buffer. Returns COLUMNS_NONE if there is no such
 * column. */
uint32_t columns_assign(struct columns *c, const struct history_point *p, uint32_t row,
                        const uint32_t since[LAYOUT_RINGS]);

#endif
