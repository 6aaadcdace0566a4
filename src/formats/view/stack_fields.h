#ifndef KITH_VIEW_STACK_FIELDS_H
#define KITH_VIEW_STACK_FIELDS_H
/* The table columns and JSON fields (column.h) of stacks (groups of services that are deployed together), their
 * services and releases, and the plan of a deploy. */
#include "formats/view/column.h"

extern const struct columns stack_columns, stack_service_columns, plan_step_columns;
extern const struct columns release_columns, release_service_columns;
extern const struct columns variable_columns, variable_list_columns;

#endif
