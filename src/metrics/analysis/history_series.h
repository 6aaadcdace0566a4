#ifndef KITH_METRICS_ANALYSIS_HISTORY_SERIES_H
#define KITH_METRICS_ANALYSIS_HISTORY_SERIES_H
/*
 * Helpers for the responses to `get_history`. Each host stores only its own metrics, so a client combines the responses
 * of several hosts. A value in a response is the measurement plus 1, and 0 is a gap.
 */
#include "core/wire/gen/history.h"
#include "lib/base/arena.h"

/* Returns whether a series name ends with `suffix` and is longer than it. */
bool history_series_has_suffix(struct bytes name, const char *suffix);

/*
 * Combines n > 0 responses on the time axis of the first. Series with the same name, such as those of an instance that
 * has moved, are merged. A response with a different step_ms, which a host with a wrong clock may send, is omitted.
 * With n > 1 the series are sorted by name. The result borrows from the responses and from `mem`.
 */
struct history_values history_series_merge(const struct history_values *const *responses,
                                           uint32_t n, struct arena *mem);

#endif
