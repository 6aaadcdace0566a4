#ifndef KITH_CONTROL_SCORE_H
#define KITH_CONTROL_SCORE_H
/*
 * Composite health: a score from 0 to 100 that is the sum of named parts, each with the reason for its points. Points
 * are rounded down, so 100 means that nothing is wrong. The score is computed on request, from the rows and the hosts'
 * last load reports; no decision depends on it. The parts and their weights are in docs/concepts/health-checks.md.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/health.h"

struct alert;
struct endpoint_set;

#define SCORE_PARTS_MAX 5
/* After an unexpected exit, an instance counts as steady again once it has been up this long. */
#define SCORE_STEADY_AFTER (10 * KITH_MIN)

struct score {
    enum health_state state;
    uint32_t points;
    struct health_part parts[SCORE_PARTS_MAX];
    uint32_t parts_n;
};

struct score_inputs {
    const struct context *context;
    const struct endpoint_set *endpoints;
    const struct turn *turn;
    struct arena *mem; /* for the reason strings */
    const struct alert
        *leaks; /* the active alerts about instances that will reach their memory limit */
    uint32_t leaks_n;
};

struct score_inputs score_gather_inputs(const struct context *c,
                                        const struct endpoint_set *endpoints, const struct turn *t,
                                        struct arena *mem);

struct score score_instance(const struct score_inputs *inputs, const struct instance *i);
struct score score_service(const struct score_inputs *inputs, const struct service *s);
struct score score_host(const struct score_inputs *inputs, const struct member *m);
/* Combines the scores of the hosts and services in `items`. */
struct score score_cluster(const struct score_inputs *inputs, const struct health_item *items,
                           uint32_t n);

/* Summarizes a score, with the reason of the part that loses the most points. */
struct health_item score_summarize(const struct score *s, enum health_subject kind,
                                   struct bytes name);
/* Whether the instance should be serving now, and so affects the scores of its host and service. */
bool score_includes(const struct catalog *c, const struct instance *i);

#endif
