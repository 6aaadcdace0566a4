#ifndef KITH_VIEW_FORECAST_H
#define KITH_VIEW_FORECAST_H
/*
 * Renders forecasts of metrics (docs/guides/deploy/autoscaling.md) for people and for programs.
 */
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

/* Nothing is known of what comes: there is no forecast, or an empty one. */
bool forecast_is_empty(const struct forecast *f);

/* {"from_ms": ..., "minutes": [...], "hours": [...], ...} */
void forecast_json(struct buf *out, enum figure_unit unit, const struct forecast *f);

/* One line below a chart. */
void forecast_line(struct buf *out, enum figure_unit unit, const struct forecast *f);

/* The next minutes, the next 48 hours (drawn over so many columns; 0: as a table), and how good such forecasts were. */
void forecast_show(struct buf *out, const struct history_values_series *s, unsigned columns,
                   bool blocks);

#endif
