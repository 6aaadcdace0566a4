#ifndef KITH_CONTROL_HEAL_PLAN_H
#define KITH_CONTROL_HEAL_PLAN_H
/*
 * Plans the remediation of one problem: the steps of its workflow in order, each with time to take effect. Pure: the
 * same row, observation and time give the same result, so any host can continue what another one started.
 *
 *   unhealthy --> step --> healthy for HEAL_SETTLE: fixed
 *                      --> still unhealthy at its timeout: the next step; after the last one: failed, with an alert
 *
 * A problem that returns within HEAL_LASTS starts at the step after the one that fixed it. After HEAL_AGAIN, all steps
 * of a failed remediation are tried again. Each workflow has a cluster-wide budget of steps: many simultaneous problems
 * have a common cause, so most are left alone.
 */
#include "core/wire/gen/heal.h"

#include <stdbool.h>

#define HEAL_SETTLE_MS (20 * 1000)      /* well for so long: it is */
#define HEAL_LASTS_MS  (60 * 60 * 1000) /* and still so long after a step: that one did help */
#define HEAL_AGAIN_MS  (30 * 60 * 1000) /* after the last step */

struct heal_sight { /* how it is, as far as is known here */
    enum { HEAL_UNSURE, HEAL_UNHEALTHY, HEAL_HEALTHY } how;
    int64_t since_ms; /* HEAL_HEALTHY: since then */
    bool waits;       /* what it relies on is ill itself, and comes first */
};

enum heal_next {
    HEAL_STAYS, /* nothing is to be done now */
    HEAL_TELLS, /* the row says something else now */
    HEAL_ACTS,  /* the step row->step is to be taken, if heal_took() is told of it */
};

/* It went wrong. `row` is what was there of it, or zeroed but for what names it. */
void heal_begin(struct heal_row *row, const struct heal_flow *flow, int64_t now_ms);

/* `spent`: steps that its flow took, by heal_spent(). */
enum heal_next heal_decide(const struct heal_flow *flow, struct heal_row *row,
                           const struct heal_sight *sight, uint32_t spent, int64_t now_ms);

/* The step was taken, or refused, as `try` says. `room` is for its tries: HEAL_ROW_TRIES_MAX_ITEMS. */
void heal_took(struct heal_row *row, const struct heal_try *try, struct heal_try *room);

/* Steps of a flow in this row that count for its budget now. */
uint32_t heal_spent(const struct heal_flow *flow, const struct heal_row *row, int64_t now_ms);

#endif
