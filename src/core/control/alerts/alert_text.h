#ifndef KITH_CONTROL_ALERT_TEXT_H
#define KITH_CONTROL_ALERT_TEXT_H
/* The human-readable text of an alert. */
#include "core/control/alerts/evaluator.h"

/* Returns the subject of a series, such as a service or SERVICE/SLOT, in `mem`. For a series that names no subject
 * it is `host`. */
struct bytes alert_text_subject(struct bytes series, struct bytes host, struct arena *mem);

/* Example output: "95.2 %", "3", "12 ms", "4d", "1.5 GiB". */
void alert_text_print_value(struct buf *out, uint64_t value, enum metric_unit unit);

/* Sets the rule, series, subject, severity, text and advice of *ret from a rule that matched. */
void alert_text_fill(struct alert_row *ret, const struct alert_match *f, struct bytes host,
                     struct arena *mem);

#endif
