#ifndef KITH_CONTROL_ALERT_WORDING_H
#define KITH_CONTROL_ALERT_WORDING_H
/* The human-readable text of an alert. */
#include "core/control/alerts/evaluator.h"

/* A host's name, a service's, or SERVICE/SLOT; `host` is whose own figures these are. In mem. */
struct bytes wording_subject(struct bytes series, struct bytes host, struct arena *mem);

/* "95.2 %", "3", "12 ms", "4d", "1.5 GiB". */
void wording_value(struct buf *out, uint64_t value, enum figure_unit unit);

/* What is wrong, with the value that says so, and what to do about it: rule, series, subject, severity, text and advice
 * of *ret. */
void wording_fill(struct alert_row *ret, const struct finding *f, struct bytes host,
                  struct arena *mem);

#endif
