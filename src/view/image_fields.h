#ifndef KITH_VIEW_IMAGE_FIELDS_H
#define KITH_VIEW_IMAGE_FIELDS_H
/* The columns of `kith images`. */
#include "view/column.h"

extern const struct columns image_columns;

#endif
