#ifndef KITH_VIEW_GRAPH_FIELDS_H
#define KITH_VIEW_GRAPH_FIELDS_H
/* The output fields of dependency graph versions, impact analysis and health scores. */
#include "formats/view/column.h"

extern const struct columns graph_version_columns, graph_diff_columns, impact_columns,
    health_columns;

#endif
