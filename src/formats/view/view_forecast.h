#ifndef KITH_VIEW_FORECAST_H
#define KITH_VIEW_FORECAST_H
/*
 * Renders forecasts of metrics (docs/guides/deploy/autoscaling.md) as text and as JSON.
 */
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

/* True if `f` is NULL or has no values. */
bool forecast_is_empty(const struct forecast *f);

/* {"from_ms": ..., "minutes": [...], "hours": [...], ...} */
void forecast_write_json(struct buf *out, enum metric_unit unit, const struct forecast *f);

/* Prints the one-line summary below a chart. */
void forecast_print_summary(struct buf *out, enum metric_unit unit, const struct forecast *f);

/* Prints the forecast for the next minutes and the next 48 hours, and the accuracy of past forecasts. The hours are
 * a chart of width `columns`, or a table if `columns` is 0. */
void forecast_show(struct buf *out, const struct history_values_series *s, unsigned columns,
                   bool blocks);

#endif
