#ifndef KITH_SHELL_HISTORY_ANSWER_H
#define KITH_SHELL_HISTORY_ANSWER_H
/* Answers a query of the history (docs/guides/operate/monitoring.md): selects the series and the step size. */
#include "core/wire/gen/history.h"
#include "lib/base/arena.h"
#include "metrics/store/history.h"

#define HISTORY_STEPS     360u  /* unless a step is asked for */
#define HISTORY_STEPS_MAX 4096u /* as the message takes */
#define HISTORY_VALUES_MAX                                                                         \
    100000u /* of all series together: so it can be handed on by another peer */

#define HISTORY_NEEDS_MAX     64u
#define HISTORY_FORECASTS_MAX 32u /* some 5 ms each, in which nothing is recorded */

/* NULL; or what is wrong with the question. What *ret points to lies in mem; node and node_name are the caller's. */
const char *history_answer(const struct history *h, const struct get_history *question,
                           int64_t wall_ms, struct history_values *ret, struct arena *mem);

#endif
