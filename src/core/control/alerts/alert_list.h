#ifndef KITH_CONTROL_ALERT_LIST_H
#define KITH_CONTROL_ALERT_LIST_H
/* Alerts as users and receivers see them, with their acknowledgements and silences. */
#include "core/control/alerts/alert_rows.h"

/* All that are in effect now, in mem. */
const struct silence_info *alert_silences(const struct turn *t, struct arena *mem, uint32_t *ret_n);

/* What points into the alert stays there. */
struct alert_info alert_list_info(const struct turn *t, const struct alert *one,
                                  const struct silence_info *silences, uint32_t silences_n,
                                  struct arena *mem);

#endif
