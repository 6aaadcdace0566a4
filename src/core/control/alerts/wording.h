#ifndef KITH_CONTROL_ALERT_WORDING_H
#define KITH_CONTROL_ALERT_WORDING_H
/* The human-readable text of an alert. */
#include "core/control/alerts/evaluator.h"

/* Returns the subject of a series, such as a service or SERVICE/SLOT, in `mem`. For a series that names no subject
 * it is `host`. */
struct bytes wording_subject(struct bytes series, struct bytes host, struct arena *mem);

/* Example output: "95.2 %", "3", "12 ms", "4d", "1.5 GiB". */
void wording_print_value(struct buf *out, uint64_t value, enum figure_unit unit);

/* Sets the rule, series, subject, severity, text and advice of *ret from a rule that matched. */
void wording_fill(struct alert_row *ret, const struct finding *f, struct bytes host,
                  struct arena *mem);

#endif
