#include "core/peer/termination.h"

void termination_stop(struct termination *term)
{
    if (term->stage == TERMINATION_DONE)
        return;
    term->stage = TERMINATION_EXIT;
    term->deadline_us = 0;
}

void termination_pause(struct termination *term, kith_time latest_us, kith_time downtime_us)
{
    if (term->stage != TERMINATION_NONE) {
        termination_stop(term);
        return;
    }
    term->stage = TERMINATION_LEAVING;
    term->deadline_us = latest_us;
    term->downtime_us = downtime_us;
}

void termination_leave(struct termination *term, kith_time now_us)
{
    if (term->stage != TERMINATION_NONE)
        return;
    term->stage = TERMINATION_LEAVING;
    term->deadline_us = now_us + TERMINATION_TIMEOUT;
}

bool termination_awaits_instances(const struct termination *term)
{
    return term->stage == TERMINATION_LEAVING && term->downtime_us == 0;
}

void termination_extend(struct termination *term, kith_time kill_us)
{
    if (term->deadline_us < kill_us + TERMINATION_AFTER_KILL)
        term->deadline_us = kill_us + TERMINATION_AFTER_KILL;
}

enum termination_stage termination_advance(struct termination *term, kith_time now_us, bool idle)
{
    switch (term->stage) {
    case TERMINATION_LEAVING:
        if (!idle && now_us < term->deadline_us)
            return TERMINATION_NONE;
        term->stage = TERMINATION_GOODBYE;
        term->deadline_us = now_us + TERMINATION_LINGER;
        return TERMINATION_GOODBYE;
    case TERMINATION_GOODBYE:
        if (now_us < term->deadline_us)
            return TERMINATION_NONE;
        term->stage = TERMINATION_DONE;
        return TERMINATION_EXIT;
    case TERMINATION_EXIT:
        term->stage = TERMINATION_DONE;
        return TERMINATION_EXIT;
    case TERMINATION_NONE:
    case TERMINATION_DONE:
        break;
    }
    return TERMINATION_NONE;
}

void termination_await_store(struct termination *term, uint64_t token, kith_time now_us)
{
    term->store_token = token;
    if (token)
        term->deadline_us = now_us + TERMINATION_STORE_TIMEOUT;
}

void termination_on_stored(struct termination *term, uint64_t token, kith_time now_us)
{
    if (term->stage != TERMINATION_GOODBYE || !term->store_token || token < term->store_token)
        return;
    term->store_token = 0;
    term->deadline_us = now_us + TERMINATION_LINGER;
}

kith_time termination_deadline(const struct termination *term)
{
    bool timed = term->stage == TERMINATION_LEAVING || term->stage == TERMINATION_GOODBYE ||
                 term->stage == TERMINATION_EXIT;
    return timed ? term->deadline_us : KITH_NEVER;
}
