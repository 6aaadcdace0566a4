#ifndef KITH_VIEW_BRIDGE_FIELDS_H
#define KITH_VIEW_BRIDGE_FIELDS_H
/* Bridges to other clusters and residency rules, for reply_fields.c. */
#include "formats/view/column.h"

extern const struct columns bridge_columns, probe_way_columns, residency_columns, realm_columns;

#endif
