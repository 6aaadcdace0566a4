#ifndef KITH_VIEW_GRAPH_FIELDS_H
#define KITH_VIEW_GRAPH_FIELDS_H
/* Versions of the graph, the impact of a loss, and scores of health, for reply_fields.c. */
#include "formats/view/column.h"

extern const struct columns graph_version_columns, graph_diff_columns, impact_columns,
    health_columns;

#endif
