#ifndef KITH_VIEW_HISTORY_H
#define KITH_VIEW_HISTORY_H
/*
 * Time series for programs, in the formats of docs/guides/operate/monitoring.md.
 */
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

void view_history_json(struct buf *out, const struct history_values *h);
void view_history_csv(struct buf *out, const struct history_values *h);

/* A value in its unit, with up to three decimals: 12.5 */
void view_metric(struct buf *out, enum figure_unit unit, uint64_t value);

#endif
