#ifndef KITH_VIEW_BRIDGE_FIELDS_H
#define KITH_VIEW_BRIDGE_FIELDS_H
/* The output fields of bridges, their probes (a probe_way is one connection attempt), residency rules and realms. */
#include "formats/view/column.h"

extern const struct columns bridge_columns, probe_way_columns, residency_columns, realm_columns;

#endif
