#ifndef KITH_VIEW_STACK_FIELDS_H
#define KITH_VIEW_STACK_FIELDS_H
/* The output fields of stacks, their services, and the plan of a deploy. */
#include "formats/view/column.h"

extern const struct columns stack_columns, stack_service_columns, plan_step_columns;

#endif
