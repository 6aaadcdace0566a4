#ifndef KITH_VIEW_HISTORY_H
#define KITH_VIEW_HISTORY_H
/*
 * Writes time series as JSON and CSV, in the formats of docs/guides/operate/monitoring.md.
 */
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

void view_history_write_json(struct buf *out, const struct history_values *h);
void view_history_write_csv(struct buf *out, const struct history_values *h);

/* Writes a text cell, in quotes if it needs them or `quoted` is set. Prefixes an apostrophe to text that a
 * spreadsheet could interpret as a formula. */
void view_write_csv_cell(struct buf *out, struct bytes value, bool quoted);

/* Prints a value without a unit suffix, with up to three decimals: 12.5. `value` is in thousandths, except for byte
 * units. */
void view_print_metric(struct buf *out, enum metric_unit unit, uint64_t value);

#endif
