#ifndef KITH_METRICS_ANALYSIS_BACKTEST_H
#define KITH_METRICS_ANALYSIS_BACKTEST_H
/*
 * Replays the recorded load of a service through the autoscaler (core/control/scaling/scale_policy.h), and compares the
 * outcome with that of a fixed number of instances. The replay assumes that the load does not depend on the number of
 * instances, and that a new instance is ready in the next step.
 */
#include "core/wire/gen/history.h"
#include "core/wire/gen/service.h"
#include "lib/base/buf.h"

#include <jansson.h>

struct backtest {
    const struct service_spec *spec;
    struct scale_spec scale;
    uint32_t instances; /* the current count */
    /* The time axis, which the first host with data determines. */
    int64_t from_ms;
    uint32_t step_ms, steps;
    uint64_t *busy; /* by step: thousandths of a busy instance, plus 1; 0: no data */
    bool *slow;     /* by step: the latency exceeded the SLO */
};

struct backtest_outcome {
    uint64_t instance_ms;
    uint32_t min_instances, max_instances;
    uint32_t steps;            /* with data */
    uint32_t overloaded_steps; /* in which the load exceeded the capacity */
    uint32_t changes;
    uint32_t reversals; /* decreases that follow an increase */
};

struct backtest_result {
    struct backtest_outcome scaled, fixed;
};

/* A service without `scale:` is replayed with 1 to 100 instances. */
void backtest_init(struct backtest *b, const struct service_spec *spec, uint32_t instances);
/* Returns the request for the next host. The caller sets `node`. */
struct get_history backtest_query(const struct backtest *b, int64_t from_ms, struct arena *mem);
/* Adds the load of one host. `mem` must outlive the backtest. */
void backtest_add_host(struct backtest *b, const struct history_values *response,
                       struct arena *mem);

/* Returns false if no host has recorded any load. */
bool backtest_run(struct backtest_result *ret, const struct backtest *b);

void backtest_print(struct buf *out, const struct backtest *b,
                    const struct backtest_result *result);
json_t *backtest_json(const struct backtest *b, const struct backtest_result *result);

#endif
