#ifndef KITH_VIEW_VOLUME_FIELDS_H
#define KITH_VIEW_VOLUME_FIELDS_H
/* Named volumes, for reply_fields.c. */
#include "view/column.h"

extern const struct columns volume_columns;

#endif
