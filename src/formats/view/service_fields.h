#ifndef KITH_VIEW_SERVICE_FIELDS_H
#define KITH_VIEW_SERVICE_FIELDS_H
/* The table columns and JSON fields (column.h) of services: their instances, health checks, endpoints, dependencies,
 * rollouts and data directories. A service's coordinator is the host that schedules its instances. A slot is a
 * replica's stable position, like an ordinal in a StatefulSet. */
#include "formats/view/column.h"

extern const struct columns service_columns, instance_columns, check_result_columns,
    endpoint_columns, graph_columns, rollout_columns, data_columns;

#endif
