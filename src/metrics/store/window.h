#ifndef KITH_HISTORY_WINDOW_H
#define KITH_HISTORY_WINDOW_H
/* Reads the history: the values of some series over a period, in steps. */
#include "metrics/store/history.h"
#include "metrics/store/packed_value.h"

struct window {
    uint64_t from_s; /* since 1970; a multiple of step_s */
    uint32_t step_s, steps;
    unsigned ring; /* the ring buffer to read from; each has its own time resolution (layout.h) */
};

/* Returns the steps that overlap the period from `from_s` to `to_s`, in the finest ring that reaches back to
 * `from_s`. The step is a multiple of that ring's and at least `step_s`. It grows if there would be more than
 * `steps_max` steps, which must be at least 2. */
struct window window_fit(const struct history *h, uint64_t from_s, uint64_t to_s, uint32_t step_s,
                         uint32_t steps_max, uint64_t now_s);

/* Writes w->steps values for each column in turn: the mean, the sum for an `adds_up` series, or METRIC_NONE. */
void window_read(const struct history *h, const struct window *w, const uint32_t *columns, size_t n,
                 uint64_t *ret);

#endif
