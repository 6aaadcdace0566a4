#include "core/control/healing/heal_plan.h"

#include <string.h>

/* Returns the last step of the current remediation, or NULL if none has run yet. */
static const struct heal_try *last_try(const struct heal_row *row)
{
    const struct heal_try *last = row->tries_n ? &row->tries[row->tries_n - 1] : NULL;

    return last && last->at_ms >= row->since_ms ? last : NULL;
}

void heal_begin(struct heal_row *row, const struct heal_flow *flow, int64_t now_ms)
{
    bool lasted = row->state != HEAL_STATE_MENDED || now_ms - row->over_ms >= HEAL_LASTS_MS;

    if (lasted || !bytes_equal(row->flow, flow->name) || row->step >= flow->steps_n)
        row->step = 0;
    row->flow = flow->name;
    row->state = HEAL_STATE_WORKING;
    row->since_ms = now_ms;
    row->over_ms = 0;
}

static enum heal_next become(struct heal_row *row, enum heal_state state)
{
    enum heal_next next = row->state == state ? HEAL_STAYS : HEAL_TELLS;

    row->state = state;
    return next;
}

static enum heal_next end(struct heal_row *row, int64_t now_ms)
{
    if (row->over_ms)
        return HEAL_STAYS;
    row->state =
        row->state == HEAL_STATE_WORKING && last_try(row) ? HEAL_STATE_MENDED : HEAL_STATE_PASSED;
    row->over_ms = now_ms;
    return HEAL_TELLS;
}

/* Whether the previous step still has time to take effect. */
static bool is_given_time(const struct heal_flow *flow, const struct heal_row *row, int64_t now_ms)
{
    const struct heal_try *last = last_try(row);
    uint32_t step = row->step ? row->step - 1 : 0;

    return last && !last->refused && step < flow->steps_n &&
           now_ms < last->at_ms + flow->steps[step].within_ms;
}

enum heal_next heal_decide(const struct heal_flow *flow, struct heal_row *row,
                           const struct heal_sight *sight, uint32_t spent, int64_t now_ms)
{
    const struct heal_try *last = last_try(row);

    if (sight->how == HEAL_HEALTHY && now_ms - sight->since_ms >= HEAL_SETTLE_MS)
        return end(row, now_ms);
    if (sight->how != HEAL_UNHEALTHY || row->over_ms || is_given_time(flow, row, now_ms))
        return HEAL_STAYS;
    if (row->step >= flow->steps_n && last && now_ms >= last->at_ms + HEAL_AGAIN_MS)
        row->step = 0;
    if (row->step >= flow->steps_n)
        return become(row, HEAL_STATE_FAILED);
    if (sight->waits || spent >= flow->budget)
        return become(row, HEAL_STATE_HELD);
    return HEAL_ACTS;
}

void heal_took(struct heal_row *row, const struct heal_try *try, struct heal_try *room)
{
    uint32_t skip = row->tries_n == HEAL_ROW_TRIES_MAX_ITEMS, n = row->tries_n - skip;

    if (n)
        memmove(room, row->tries + skip, n * sizeof(*room));
    room[n] = *try;
    row->tries = room;
    row->tries_n = n + 1;
    row->step++;
    row->state = HEAL_STATE_WORKING;
}

uint32_t heal_spent(const struct heal_flow *flow, const struct heal_row *row, int64_t now_ms)
{
    uint32_t spent = 0;

    for (uint32_t i = 0; i < row->tries_n && bytes_equal(row->flow, flow->name); i++)
        spent += !row->tries[i].refused && row->tries[i].at_ms > now_ms - (int64_t)flow->per_ms;
    return spent;
}
