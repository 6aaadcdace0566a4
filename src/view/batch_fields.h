#ifndef KITH_VIEW_BATCH_FIELDS_H
#define KITH_VIEW_BATCH_FIELDS_H
/* Commands with their history and steps, what changed a service, references and the registry, for reply_fields.c. */
#include "view/column.h"

extern const struct columns command_columns, blame_columns, ref_columns, table_columns,
    stale_columns;

#endif
