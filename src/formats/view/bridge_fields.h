#ifndef KITH_VIEW_BRIDGE_FIELDS_H
#define KITH_VIEW_BRIDGE_FIELDS_H
/* The output fields of bridges (links to other clusters), their probes (a probe_path is one connection attempt), data
 * residency rules, and realms (sets of services, keys and queues that are replicated to a standby cluster). */
#include "formats/view/column.h"

extern const struct columns bridge_columns, probe_path_columns, residency_columns, realm_columns;

#endif
