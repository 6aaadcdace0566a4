#ifndef KITH_VIEW_PORT_FIELDS_H
#define KITH_VIEW_PORT_FIELDS_H
/* Published ports, for reply_fields.c. */
#include "view/column.h"

extern const struct columns port_columns;

#endif
