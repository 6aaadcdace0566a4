#ifndef KITH_VIEW_SERVICE_FIELDS_H
#define KITH_VIEW_SERVICE_FIELDS_H
/* The output fields of services: their instances, checks, endpoints, dependencies, rollouts and data. */
#include "formats/view/column.h"

extern const struct columns service_columns, instance_columns, check_result_columns,
    endpoint_columns, graph_columns, rollout_columns, data_columns;

#endif
