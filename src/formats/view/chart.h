#ifndef KITH_VIEW_CHART_H
#define KITH_VIEW_CHART_H
/*
 * Time series for people: as a chart for a terminal, or as a table of times and values.
 */
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

#define CHART_HEIGHT    6  /* lines of one series */
#define CHART_LABEL     12 /* columns left of it, with what its height stands for */
#define CHART_MIN_WIDTH 20

/* With its unit: 12.5 %, 1.5 GiB, 3 ms */
void chart_metric(struct buf *out, enum figure_unit unit, uint64_t value);

/* One series after the other, each from 0 to its largest value, and what is expected where that was asked for.
 * `columns` of the terminal; `blocks`: it can show them, else there are letters only. */
void chart_draw(struct buf *out, const struct history_values *h, unsigned columns, bool blocks);
/* The same of values that are to come: none is that of now. */
void chart_ahead(struct buf *out, const struct history_values *h, unsigned columns, bool blocks);

/* A line for each step in which something was measured. */
void chart_table(struct buf *out, const struct history_values *h);

#endif
