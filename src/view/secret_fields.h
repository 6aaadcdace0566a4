#ifndef KITH_VIEW_SECRET_FIELDS_H
#define KITH_VIEW_SECRET_FIELDS_H
/* What people see of secrets. */
#include "view/column.h"

extern const struct columns secret_columns;

#endif
