#ifndef KITH_VIEW_BACKUP_FIELDS_H
#define KITH_VIEW_BACKUP_FIELDS_H
/* The table columns and JSON fields (column.h) of `kith backups`: the backup status of each replica (slot) of a
 * service, and the snapshots. */
#include "formats/view/column.h"

extern const struct columns backup_columns, snapshot_columns, backup_file_columns;

#endif
