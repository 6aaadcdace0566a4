#ifndef KITH_VIEW_ALERT_FIELDS_H
#define KITH_VIEW_ALERT_FIELDS_H
/* The table columns and JSON fields (column.h) of alerts, silences, alert rules and auto-remediation. A heal flow is
 * a remediation policy: a trigger, the actions to try, and a budget. A heal is one execution of a flow. */
#include "formats/view/column.h"

extern const struct columns alert_columns, silence_columns, rule_columns, heal_columns,
    heal_flow_columns;

#endif
