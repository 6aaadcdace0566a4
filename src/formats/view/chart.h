#ifndef KITH_VIEW_CHART_H
#define KITH_VIEW_CHART_H
/*
 * Renders time series for a terminal: as a chart, or as a table of times and values.
 */
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

#define CHART_HEIGHT      6  /* lines per series */
#define CHART_LABEL_WIDTH 12 /* width of the y-axis labels */
#define CHART_MIN_WIDTH   20

/* Prints a value with its unit: 12.5 %, 1.5 GiB, 3 ms. `value` is in thousandths, except for byte units. */
void chart_print_value(struct buf *out, enum metric_unit unit, uint64_t value);

/* Draws each series, scaled from 0 to its maximum, followed by its forecast if it has one. `columns` is the
 * terminal's width. `blocks` selects Unicode block characters instead of ASCII. */
void chart_draw(struct buf *out, const struct history_values *h, unsigned columns, bool blocks);
/* Like chart_draw(), for forecast values: the title shows no current value. */
void chart_draw_forecast(struct buf *out, const struct history_values *h, unsigned columns,
                         bool blocks);

/* Prints a row for each time step that has a sample. */
void chart_print_table(struct buf *out, const struct history_values *h);

#endif
