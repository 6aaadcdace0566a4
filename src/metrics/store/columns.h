#ifndef KITH_HISTORY_COLUMNS_H
#define KITH_HISTORY_COLUMNS_H
/* Assigns series to the columns of the rows: an index by name, and the choice of a column to reuse for a new series. */
#include "metrics/store/history.h"

#define COLUMNS_NONE UINT32_MAX

struct columns {
    struct layout_entry *entries; /* points into the file */
    uint32_t max, count;
    uint16_t *by_name; /* the columns in use, sorted by name */
    uint32_t *seen;    /* per column: the last row of ring 0 that it was written in */
};

/* Frees the columns of damaged entries. */
void columns_init(struct columns *c, const struct layout *l);
void columns_deinit(struct columns *c);

uint32_t columns_find(const struct columns *c, struct bytes name);
/* Assigns a column to a new series: a free one, or one that was written neither in row `number` nor in the previous
 * row. Returns COLUMNS_NONE if there is none. */
uint32_t columns_assign(struct columns *c, const struct history_point *p, uint32_t number,
                        const uint32_t since[LAYOUT_RINGS]);

#endif
