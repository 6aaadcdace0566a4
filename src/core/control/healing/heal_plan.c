#include "core/control/healing/heal_plan.h"

#include <string.h>

/* Returns the last step of the current remediation, or NULL if none has run yet. */
static const struct heal_attempt *last_attempt(const struct heal_row *row)
{
    const struct heal_attempt *last = row->attempts_n ? &row->attempts[row->attempts_n - 1] : NULL;

    return last && last->at_ms >= row->since_ms ? last : NULL;
}

void heal_begin(struct heal_row *row, const struct heal_flow *flow, int64_t now_ms)
{
    bool fix_lasted =
        row->state != HEAL_STATE_REMEDIATED || now_ms - row->resolved_ms >= HEAL_RELAPSE_MS;

    if (fix_lasted || !bytes_equal(row->flow, flow->name) || row->step >= flow->steps_n)
        row->step = 0;
    row->flow = flow->name;
    row->state = HEAL_STATE_IN_PROGRESS;
    row->since_ms = now_ms;
    row->resolved_ms = 0;
}

static enum heal_decision set_state(struct heal_row *row, enum heal_state state)
{
    enum heal_decision next = row->state == state ? HEAL_NO_CHANGE : HEAL_ROW_CHANGED;

    row->state = state;
    return next;
}

static enum heal_decision close_remediation(struct heal_row *row, int64_t now_ms)
{
    if (row->resolved_ms)
        return HEAL_NO_CHANGE;
    row->state = row->state == HEAL_STATE_IN_PROGRESS && last_attempt(row)
                     ? HEAL_STATE_REMEDIATED
                     : HEAL_STATE_SELF_RESOLVED;
    row->resolved_ms = now_ms;
    return HEAL_ROW_CHANGED;
}

/* Whether the previous step still has time to take effect. */
static bool is_step_pending(const struct heal_flow *flow, const struct heal_row *row,
                            int64_t now_ms)
{
    const struct heal_attempt *last = last_attempt(row);
    uint32_t step = row->step ? row->step - 1 : 0;

    return last && !last->refused && step < flow->steps_n &&
           now_ms < last->at_ms + flow->steps[step].timeout_ms;
}

enum heal_decision heal_decide(const struct heal_flow *flow, struct heal_row *row,
                               const struct heal_observation *observed, uint32_t spent,
                               int64_t now_ms)
{
    const struct heal_attempt *last = last_attempt(row);

    if (observed->health == HEAL_HEALTHY && now_ms - observed->since_ms >= HEAL_SETTLE_MS)
        return close_remediation(row, now_ms);
    if (observed->health != HEAL_UNHEALTHY || row->resolved_ms ||
        is_step_pending(flow, row, now_ms))
        return HEAL_NO_CHANGE;
    if (row->step >= flow->steps_n && last && now_ms >= last->at_ms + HEAL_RETRY_MS)
        row->step = 0;
    if (row->step >= flow->steps_n)
        return set_state(row, HEAL_STATE_FAILED);
    if (observed->blocked || spent >= flow->budget)
        return set_state(row, HEAL_STATE_BLOCKED);
    return HEAL_RUN_STEP;
}

void heal_record_step(struct heal_row *row, const struct heal_attempt *attempt,
                      struct heal_attempt *storage)
{
    uint32_t dropped_n = row->attempts_n == HEAL_ROW_ATTEMPTS_MAX_ITEMS,
             n = row->attempts_n - dropped_n;

    if (n)
        memmove(storage, row->attempts + dropped_n, n * sizeof(*storage));
    storage[n] = *attempt;
    row->attempts = storage;
    row->attempts_n = n + 1;
    row->step++;
    row->state = HEAL_STATE_IN_PROGRESS;
}

uint32_t heal_count_recent_steps(const struct heal_flow *flow, const struct heal_row *row,
                                 int64_t now_ms)
{
    uint32_t spent = 0;

    for (uint32_t i = 0; i < row->attempts_n && bytes_equal(row->flow, flow->name); i++)
        spent +=
            !row->attempts[i].refused && row->attempts[i].at_ms > now_ms - (int64_t)flow->window_ms;
    return spent;
}
