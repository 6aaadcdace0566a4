#ifndef KITH_VIEW_TELEMETRY_FIELDS_H
#define KITH_VIEW_TELEMETRY_FIELDS_H
/* The output of `kith cluster telemetry`. In JSON the settings have the form that PUT /api/v1/telemetry takes. */
#include "core/wire/gen/telemetry.h"
#include "formats/view/column.h"

extern const struct columns telemetry_columns;

/* Prints the destination of each signal (logs, metrics, traces), and a table of the exports. */
void telemetry_fields_print(struct buf *out, const struct telemetry_info *info, bool colours);

#endif
