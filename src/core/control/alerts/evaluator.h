#ifndef KITH_CONTROL_EVALUATOR_H
#define KITH_CONTROL_EVALUATOR_H
/*
 * Evaluates alert rules against metrics, and tracks how long each condition has held. Pure: the same metrics at the
 * same times give the same findings, in the same order.
 *
 * A missing series matches no rule: its subject is gone. A series whose value is unknown keeps its previous state.
 * Durations count from when this host first saw the condition, so they start again after a restart.
 *
 * An alert that is active when this host starts to evaluate it, after a start or a takeover, stays active while its
 * value is unknown, and is not resolved before EVALUATOR_SURE has passed.
 */
#include "core/wire/gen/alert.h"
#include "core/wire/wire_metric.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"
#include "lib/base/ulid.h"

struct evaluator_since { /* a rule is true of a series since then */
    uint64_t id;
    kith_time since_us;
};

#define EVALUATOR_SURE (30 * KITH_SEC)

struct evaluator {                 /* a zeroed one is valid and empty */
    struct evaluator_since *items; /* by id */
    uint32_t count;
    struct evaluator_since *taken; /* by id: taken over then, and not seen to be true here yet */
    uint32_t taken_n;
};

struct finding { /* true now */
    uint64_t id; /* of the alert that it is */
    const struct alert_rule *rule;
    const struct metric_value *figure;
    bool holds; /* for as long as the rule wants it; else it may become an alert */
};

void evaluator_deinit(struct evaluator *j);

/* Before each step: all alerts that last and are judged here, by id. */
void evaluator_take_over(struct evaluator *j, const uint64_t *lasting, uint32_t n,
                         kith_time now_us);
/* Whether one that is not found is over. */
bool evaluator_is_sure(const struct evaluator *j, uint64_t id, kith_time now_us);

/* What is true now, by id, in mem: *ret_n of them. The lists are borrowed as long as they are. `node`: whose own
 * figures these are, see evaluator_is_own(). */
const struct finding *evaluator_step(struct evaluator *j, const struct alert_rule *rules,
                                     uint32_t rules_n, const struct metric_value *figures,
                                     uint32_t figures_n, const struct ulid *node, kith_time now_us,
                                     struct arena *mem, uint32_t *ret_n);

/* Each host has such a series, and judges its own; else it is of the whole cluster, and one host judges it for all. */
bool evaluator_is_own(struct bytes series);

/* The same wherever it is judged, so that both sides of a cut speak of one alert. */
uint64_t evaluator_id(struct bytes rule, struct bytes series, const struct ulid *node);

#endif
