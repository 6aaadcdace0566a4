#ifndef KITH_VIEW_ALERT_FIELDS_H
#define KITH_VIEW_ALERT_FIELDS_H
/* Alerts, their silences and their rules, for reply_fields.c. */
#include "view/column.h"

extern const struct columns alert_columns, silence_columns, rule_columns;

#endif
