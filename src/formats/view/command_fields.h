#ifndef KITH_VIEW_COMMAND_FIELDS_H
#define KITH_VIEW_COMMAND_FIELDS_H
/* The table columns and JSON fields (column.h) of commands (recorded changes to the cluster) with their history and
 * steps, of who changed a service (blame), of references between objects, and of the replicated tables and their
 * stale rows. */
#include "formats/view/column.h"

extern const struct columns command_columns, blame_columns, ref_columns, table_columns,
    stale_columns;

#endif
