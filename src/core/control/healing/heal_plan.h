#ifndef KITH_CONTROL_HEAL_PLAN_H
#define KITH_CONTROL_HEAL_PLAN_H
/*
 * Plans the remediation of one problem: the steps of its workflow in order, each with time to take effect. Pure: the
 * same row, observation and time give the same result, so any host can continue another host's remediation.
 *
 * After a step, a target that stays healthy for HEAL_SETTLE_MS is fixed. If it is still unhealthy at the step's
 * timeout, the next step follows. After the last step the remediation has failed, which raises an alert.
 *
 * A problem that returns within HEAL_RELAPSE_MS starts at the step after the one that fixed it. After HEAL_RETRY_MS,
 * all steps of a failed remediation are tried again. Each workflow has a cluster-wide budget of steps: many
 * simultaneous problems have a common cause, so most are left alone.
 */
#include "core/wire/gen/heal.h"

#define HEAL_SETTLE_MS  (20 * 1000)
#define HEAL_RELAPSE_MS (60 * 60 * 1000)
#define HEAL_RETRY_MS   (30 * 60 * 1000) /* counted from the last step */

struct heal_observation { /* the target's health as observed by this host */
    enum { HEAL_UNKNOWN, HEAL_UNHEALTHY, HEAL_HEALTHY } health;
    int64_t since_ms; /* for HEAL_HEALTHY: healthy since then */
    bool blocked;     /* a dependency is unhealthy and must recover first */
};

enum heal_decision {
    HEAL_NO_CHANGE,
    HEAL_ROW_CHANGED, /* the row has changed and must be stored */
    HEAL_RUN_STEP,    /* run step row->step, then call heal_record_step() */
};

/* Starts a remediation. `row` is the target's previous row, or is zeroed except for the fields that identify the
 * problem. */
void heal_begin(struct heal_row *row, const struct heal_flow *flow, int64_t now_ms);

/* Decides what to do next, and updates row->state. HEAL_STATE_REMEDIATED means fixed by a step,
 * HEAL_STATE_SELF_RESOLVED recovered otherwise, and HEAL_STATE_BLOCKED blocked or over budget. Sets row->resolved_ms
 * when the problem ends. `spent` is the sum of heal_count_recent_steps() over all rows. */
enum heal_decision heal_decide(const struct heal_flow *flow, struct heal_row *row,
                               const struct heal_observation *observed, uint32_t spent,
                               int64_t now_ms);

/* Appends an executed or refused step to the row. `storage` becomes row->tries, and must hold
 * HEAL_ROW_ATTEMPTS_MAX_ITEMS entries. */
void heal_record_step(struct heal_row *row, const struct heal_attempt *attempt,
                      struct heal_attempt *storage);

/* Returns how many steps in this row currently count against the workflow's budget. */
uint32_t heal_count_recent_steps(const struct heal_flow *flow, const struct heal_row *row,
                                 int64_t now_ms);

#endif
