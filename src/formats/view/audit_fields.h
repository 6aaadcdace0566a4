#ifndef KITH_VIEW_AUDIT_FIELDS_H
#define KITH_VIEW_AUDIT_FIELDS_H
/* The table columns and JSON fields (column.h) of the audit log: its settings, the result of verifying a host's log
 * (audit_verdict), and the data residency report. */
#include "formats/view/column.h"
#include "formats/view/view.h"

extern const struct columns audit_settings_columns, audit_verdict_columns, residency_item_columns;

/* Parses each line as a JSON object and appends it to the array. Returns the number of invalid lines. */
size_t audit_lines_parse(json_t *array, struct bytes lines);
/* Prints an array from audit_lines_parse(): as a table, or with all fields as JSON or YAML. */
void audit_lines_print(struct buf *out, json_t *array, struct view_style style);

#endif
