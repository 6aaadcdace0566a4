#ifndef KITH_SHELL_DEMAND_WATCH_H
#define KITH_SHELL_DEMAND_WATCH_H
/*
 * Forecasts the demand on autoscaled services (core/control/scaling/autoscaler.h) until new instances could serve: the
 * peak that is expected within DEMAND_WATCH_AHEAD minutes, at a level that suffices 9 times in 10. The model is trained
 * from the history when a series service/NAME/demand first appears, and then minute by minute. With less than
 * DEMAND_WATCH_WARMUP minutes of data there is no forecast, because a single step in them would be expected to recur
 * for a long time.
 */
#include "core/wire/wire_metric.h"
#include "lib/base/arena.h"
#include "metrics/store/history.h"

#define DEMAND_WATCH_MAX    64u
#define DEMAND_WATCH_AHEAD  2u
#define DEMAND_WATCH_WARMUP 60u

struct demand_watch { /* valid and empty when zeroed */
    struct demand_series *items;
    uint32_t count;
};

void demand_watch_deinit(struct demand_watch *w);

/* Outputs service/NAME/expected for each service that has a forecast. `ret` must hold DEMAND_WATCH_MAX entries;
 * names are allocated in `mem`. Returns the number of metrics. */
uint32_t demand_watch_update(struct demand_watch *w, const struct history *h, uint64_t now_s,
                             struct metric_value *ret, struct arena *mem);

#endif
