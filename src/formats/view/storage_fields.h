#ifndef KITH_VIEW_STORAGE_FIELDS_H
#define KITH_VIEW_STORAGE_FIELDS_H
/* The output fields of volumes, their snapshots, and images. */
#include "formats/view/column.h"

extern const struct columns volume_columns, volume_snapshot_columns, image_columns;

#endif
