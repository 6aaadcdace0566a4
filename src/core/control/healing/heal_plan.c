#include "core/control/healing/heal_plan.h"

#include <string.h>

/* Returns the last step of the current remediation, or NULL if none has run yet. */
static const struct heal_try *last_attempt(const struct heal_row *row)
{
    const struct heal_try *last = row->tries_n ? &row->tries[row->tries_n - 1] : NULL;

    return last && last->at_ms >= row->since_ms ? last : NULL;
}

void heal_begin(struct heal_row *row, const struct heal_flow *flow, int64_t now_ms)
{
    bool fix_lasted = row->state != HEAL_STATE_MENDED || now_ms - row->over_ms >= HEAL_RELAPSE_MS;

    if (fix_lasted || !bytes_equal(row->flow, flow->name) || row->step >= flow->steps_n)
        row->step = 0;
    row->flow = flow->name;
    row->state = HEAL_STATE_WORKING;
    row->since_ms = now_ms;
    row->over_ms = 0;
}

static enum heal_next set_state(struct heal_row *row, enum heal_state state)
{
    enum heal_next next = row->state == state ? HEAL_NO_CHANGE : HEAL_ROW_CHANGED;

    row->state = state;
    return next;
}

static enum heal_next close_remediation(struct heal_row *row, int64_t now_ms)
{
    if (row->over_ms)
        return HEAL_NO_CHANGE;
    row->state = row->state == HEAL_STATE_WORKING && last_attempt(row) ? HEAL_STATE_MENDED
                                                                       : HEAL_STATE_PASSED;
    row->over_ms = now_ms;
    return HEAL_ROW_CHANGED;
}

/* Whether the previous step still has time to take effect. */
static bool is_step_pending(const struct heal_flow *flow, const struct heal_row *row,
                            int64_t now_ms)
{
    const struct heal_try *last = last_attempt(row);
    uint32_t step = row->step ? row->step - 1 : 0;

    return last && !last->refused && step < flow->steps_n &&
           now_ms < last->at_ms + flow->steps[step].within_ms;
}

enum heal_next heal_decide(const struct heal_flow *flow, struct heal_row *row,
                           const struct heal_observation *observed, uint32_t spent, int64_t now_ms)
{
    const struct heal_try *last = last_attempt(row);

    if (observed->health == HEAL_HEALTHY && now_ms - observed->since_ms >= HEAL_SETTLE_MS)
        return close_remediation(row, now_ms);
    if (observed->health != HEAL_UNHEALTHY || row->over_ms || is_step_pending(flow, row, now_ms))
        return HEAL_NO_CHANGE;
    if (row->step >= flow->steps_n && last && now_ms >= last->at_ms + HEAL_RETRY_MS)
        row->step = 0;
    if (row->step >= flow->steps_n)
        return set_state(row, HEAL_STATE_FAILED);
    if (observed->blocked || spent >= flow->budget)
        return set_state(row, HEAL_STATE_HELD);
    return HEAL_RUN_STEP;
}

void heal_record_step(struct heal_row *row, const struct heal_try *attempt,
                      struct heal_try *storage)
{
    uint32_t skip = row->tries_n == HEAL_ROW_TRIES_MAX_ITEMS, n = row->tries_n - skip;

    if (n)
        memmove(storage, row->tries + skip, n * sizeof(*storage));
    storage[n] = *attempt;
    row->tries = storage;
    row->tries_n = n + 1;
    row->step++;
    row->state = HEAL_STATE_WORKING;
}

uint32_t heal_count_recent_steps(const struct heal_flow *flow, const struct heal_row *row,
                                 int64_t now_ms)
{
    uint32_t spent = 0;

    for (uint32_t i = 0; i < row->tries_n && bytes_equal(row->flow, flow->name); i++)
        spent += !row->tries[i].refused && row->tries[i].at_ms > now_ms - (int64_t)flow->per_ms;
    return spent;
}
