#ifndef KITH_CONTROL_ALERT_LIST_H
#define KITH_CONTROL_ALERT_LIST_H
/* Alerts as users and receivers see them, with their acknowledgements and silences. */
#include "core/control/alerts/alert_rows.h"

/* Returns the active silences, in `mem`. */
const struct silence_info *alert_list_silences(const struct turn *t, struct arena *mem,
                                               uint32_t *ret_n);

/* Combines an alert with its acknowledgement and silences. The result borrows strings from `alert`. */
struct alert_info alert_list_describe(const struct turn *t, const struct alert *alert,
                                      const struct silence_info *silences, uint32_t silences_n,
                                      struct arena *mem);

#endif
