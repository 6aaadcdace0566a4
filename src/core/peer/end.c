#include "core/peer/end.h"

void end_stop(struct end *e)
{
    if (e->stage == END_OVER)
        return;
    e->stage = END_EXIT;
    e->at_us = 0;
}

void end_pause(struct end *e, kith_time now_us, kith_time back_us)
{
    if (e->stage != END_NONE) {
        end_stop(e);
        return;
    }
    e->stage = END_LEAVING;
    e->at_us = now_us;
    e->back_us = back_us;
}

void end_leave(struct end *e, kith_time now_us)
{
    if (e->stage != END_NONE)
        return;
    e->stage = END_LEAVING;
    e->at_us = now_us + PEER_END_TIMEOUT;
}

bool end_awaits_instances(const struct end *e)
{
    return e->stage == END_LEAVING && e->back_us == 0;
}

void end_extend(struct end *e, kith_time kill_us)
{
    if (e->at_us < kill_us + PEER_END_AFTER_KILL)
        e->at_us = kill_us + PEER_END_AFTER_KILL;
}

enum end_stage end_next(struct end *e, kith_time now_us, bool idle)
{
    switch (e->stage) {
    case END_LEAVING:
        if (!idle && now_us < e->at_us)
            return END_NONE;
        e->stage = END_GOODBYE;
        e->at_us = now_us + PEER_END_LINGER;
        return END_GOODBYE;
    case END_GOODBYE:
        if (now_us < e->at_us)
            return END_NONE;
        e->stage = END_OVER;
        return END_EXIT;
    case END_EXIT:
        e->stage = END_OVER;
        return END_EXIT;
    case END_NONE:
    case END_OVER:
        break;
    }
    return END_NONE;
}

kith_time end_deadline(const struct end *e)
{
    bool timed = e->stage == END_LEAVING || e->stage == END_GOODBYE || e->stage == END_EXIT;
    return timed ? e->at_us : KITH_NEVER;
}
