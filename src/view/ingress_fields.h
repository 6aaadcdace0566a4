#ifndef KITH_VIEW_INGRESS_FIELDS_H
#define KITH_VIEW_INGRESS_FIELDS_H
/* The output of `kith ingress` and `kith certs`. */
#include "view/column.h"

extern const struct columns ingress_columns, certificate_columns, https_columns;

#endif
