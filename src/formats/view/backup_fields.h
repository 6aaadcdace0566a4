#ifndef KITH_VIEW_BACKUP_FIELDS_H
#define KITH_VIEW_BACKUP_FIELDS_H
/* The output of `kith backups`. */
#include "formats/view/column.h"

extern const struct columns backup_columns, snapshot_columns;

#endif
