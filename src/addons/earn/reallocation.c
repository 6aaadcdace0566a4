#include "addons/earn/reallocation.h"

#include "addons/earn/raw_json.h"

#include <assert.h>

#define STEP_VALUE_MAX (1000 * MILLION)

static const struct stored_field step_fields[] = {
    STORED_NUMBER_OF(pool_step, protocol, PROTOCOLS - 1),
    STORED_TEXT_OF(pool_step, service),
    STORED_NUMBER_OF(pool_step, by_limit, 1),
    STORED_NUMBER_OF(pool_step, from, STEP_VALUE_MAX),
    STORED_NUMBER_OF(pool_step, to, STEP_VALUE_MAX),
    STORED_NUMBER_OF(pool_step, units, UNITS_MAX),
    STORED_MONEY_OF(pool_step, gained),
    STORED_NUMBER_OF(pool_step, measured, 1),
    {0},
};

const struct stored_field reallocation_fields[] = {
    STORED_NUMBER_OF(reallocation, at_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(reallocation, state, MOVE_UNDONE),
    STORED_NUMBER_OF(reallocation, begun, PROTOCOLS),
    STORED_NUMBER_OF(reallocation, wish, INT64_MAX),
    STORED_TEXT_OF(reallocation, cause),
    STORED_TEXT_OF(reallocation, failure),
    STORED_NUMBER_OF(reallocation, trial, PREDICTION_MISSED),
    STORED_NUMBER_OF(reallocation, size_class, SIZE_CLASSES - 1),
    STORED_NUMBER_OF(reallocation, promised, INT64_MAX),
    STORED_LIST_OF(reallocation, steps, PROTOCOLS, step_fields),
    {0},
};

void reallocation_add(struct reallocation *r, const struct pool_step *step)
{
    size_t at = r->steps_n++;

    assert(at < PROTOCOLS);
    for (; at && step->to < step->from && r->steps[at - 1].to > r->steps[at - 1].from; at--)
        r->steps[at] = r->steps[at - 1];
    r->steps[at] = *step;
}

void reallocation_begin(struct reallocation *r, const char *cause, int64_t now_s)
{
    assert(r->steps_n > 0);
    r->at_s = now_s;
    r->state = MOVE_RUNNING;
    r->begun = 1;
    text_sanitize(r->cause, sizeof(r->cause), bytes_str(cause));
}

static void start_rollback(struct reallocation *r, const char *failure)
{
    if (!r->failure[0])
        text_sanitize(r->failure, sizeof(r->failure), bytes_str(failure));
    r->state = MOVE_UNDOING;
    r->stored = r->undo_failed = r->store_failed = false;
    r->undone = 0;
}

void reallocation_recover(struct reallocation *r)
{
    if (r->begun > (int64_t)r->steps_n)
        r->begun = (int64_t)r->steps_n;
    start_rollback(r, "the move was interrupted");
}

bool reallocation_is_open(const struct reallocation *r)
{
    return r->state == MOVE_RUNNING || r->state == MOVE_UNDOING;
}

struct move_task reallocation_next(const struct reallocation *r)
{
    if (r->store_failed)
        return (struct move_task){.kind = MOVE_TASK_NONE};
    if (!r->stored)
        return (struct move_task){.kind = MOVE_TASK_STORE};
    if (r->state == MOVE_RUNNING)
        return (struct move_task){MOVE_TASK_DO, &r->steps[r->begun - 1]};
    if (r->state == MOVE_UNDOING && r->undone < r->begun)
        return (struct move_task){MOVE_TASK_UNDO, &r->steps[r->begun - 1 - r->undone]};
    return (struct move_task){.kind = MOVE_TASK_NONE};
}

void reallocation_report(struct reallocation *r, const char *failure)
{
    enum move_task_kind kind = reallocation_next(r).kind;

    if (kind == MOVE_TASK_STORE) {
        r->stored = !failure;
        r->store_failed = failure != NULL;
    } else if (kind == MOVE_TASK_UNDO) {
        r->undo_failed = r->undo_failed || failure; /* The other steps are still rolled back. */
        r->undone++;
    } else if (failure) {
        start_rollback(r, failure);
    } else {
        r->stored = false;
        if (r->begun < (int64_t)r->steps_n)
            r->begun++;
        else
            r->state = MOVE_DONE;
    }
    if (r->state == MOVE_UNDOING && r->stored && r->undone == r->begun && !r->undo_failed) {
        r->state = MOVE_UNDONE;
        r->stored = false;
    }
}
