#include "core/peer/termination.h"

void termination_stop(struct termination *e)
{
    if (e->stage == TERMINATION_DONE)
        return;
    e->stage = TERMINATION_EXIT;
    e->at_us = 0;
}

void termination_pause(struct termination *e, kith_time now_us, kith_time back_us)
{
    if (e->stage != TERMINATION_NONE) {
        termination_stop(e);
        return;
    }
    e->stage = TERMINATION_LEAVING;
    e->at_us = now_us;
    e->back_us = back_us;
}

void termination_leave(struct termination *e, kith_time now_us)
{
    if (e->stage != TERMINATION_NONE)
        return;
    e->stage = TERMINATION_LEAVING;
    e->at_us = now_us + TERMINATION_TIMEOUT;
}

bool termination_awaits_instances(const struct termination *e)
{
    return e->stage == TERMINATION_LEAVING && e->back_us == 0;
}

void termination_extend(struct termination *e, kith_time kill_us)
{
    if (e->at_us < kill_us + TERMINATION_AFTER_KILL)
        e->at_us = kill_us + TERMINATION_AFTER_KILL;
}

enum termination_stage termination_next(struct termination *e, kith_time now_us, bool idle)
{
    switch (e->stage) {
    case TERMINATION_LEAVING:
        if (!idle && now_us < e->at_us)
            return TERMINATION_NONE;
        e->stage = TERMINATION_GOODBYE;
        e->at_us = now_us + TERMINATION_LINGER;
        return TERMINATION_GOODBYE;
    case TERMINATION_GOODBYE:
        if (now_us < e->at_us)
            return TERMINATION_NONE;
        e->stage = TERMINATION_DONE;
        return TERMINATION_EXIT;
    case TERMINATION_EXIT:
        e->stage = TERMINATION_DONE;
        return TERMINATION_EXIT;
    case TERMINATION_NONE:
    case TERMINATION_DONE:
        break;
    }
    return TERMINATION_NONE;
}

kith_time termination_deadline(const struct termination *e)
{
    bool timed = e->stage == TERMINATION_LEAVING || e->stage == TERMINATION_GOODBYE ||
                 e->stage == TERMINATION_EXIT;
    return timed ? e->at_us : KITH_NEVER;
}
