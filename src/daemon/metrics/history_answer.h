#ifndef KITH_SHELL_HISTORY_ANSWER_H
#define KITH_SHELL_HISTORY_ANSWER_H
/* Answers a query of the history (docs/guides/operate/monitoring.md): selects the series and the step size. */
#include "core/wire/gen/history.h"
#include "lib/base/arena.h"
#include "metrics/store/history.h"

#define HISTORY_STEPS     360u  /* limit if the query sets no step size */
#define HISTORY_STEPS_MAX 4096u /* limit of the response message */
/* The limit over all series, so that another peer can forward the response. */
#define HISTORY_VALUES_MAX 100000u

#define HISTORY_NEEDS_MAX     64u
#define HISTORY_FORECASTS_MAX 32u /* each blocks recording for about 5 ms */

/* Returns NULL, or an error message for an invalid query. *ret points into `mem`. The caller sets its `node` and
 * `node_name`. */
const char *history_answer_query(const struct history *h, const struct get_history *query,
                                 int64_t wall_ms, struct history_values *ret, struct arena *mem);

#endif
