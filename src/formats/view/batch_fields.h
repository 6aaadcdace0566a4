#ifndef KITH_VIEW_BATCH_FIELDS_H
#define KITH_VIEW_BATCH_FIELDS_H
/* The output fields of commands with their history and steps, of a service's changes, of references and of the
 * cluster state, for reply_fields.c. */
#include "formats/view/column.h"

extern const struct columns command_columns, blame_columns, ref_columns, table_columns,
    stale_columns;

#endif
