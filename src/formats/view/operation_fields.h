#ifndef KITH_VIEW_OPERATION_FIELDS_H
#define KITH_VIEW_OPERATION_FIELDS_H
/* The table columns and JSON fields (column.h) of `kith cluster operations`. */
#include "formats/view/column.h"

extern const struct columns operation_columns;

#endif
