#ifndef KITH_VIEW_ALERT_FIELDS_H
#define KITH_VIEW_ALERT_FIELDS_H
/* The output fields of alerts, silences and rules, and of the auto-remediation that responds to them. */
#include "formats/view/column.h"

extern const struct columns alert_columns, silence_columns, rule_columns, heal_columns,
    heal_flow_columns;

#endif
