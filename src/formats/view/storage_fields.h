#ifndef KITH_VIEW_STORAGE_FIELDS_H
#define KITH_VIEW_STORAGE_FIELDS_H
/* The table columns and JSON fields (column.h) of volumes with their standby copies, of volume snapshots, and of
 * container images. */
#include "formats/view/column.h"

extern const struct columns volume_columns, volume_snapshot_columns, retained_columns,
    image_columns;

#endif
