#include "core/peer/store_watch.h"

#include "core/auth/authority.h"
#include "core/state/state.h"

void store_watch_on_stored(struct store_watch *w, struct turn *t)
{
    if (w->refusing)
        effect_log(t->out, LOG_INFO_, "the disk accepts writes again");
    w->refusing = w->has_io_error = false;
    w->stalled_samples = 0;
}

void store_watch_on_failed(struct store_watch *w, struct turn *t, bool is_io_error)
{
    if (!w->refusing)
        effect_log(t->out, LOG_ERROR_,
                   "the disk refuses writes: nothing new is acknowledged until it accepts them");
    w->refusing = true;
    w->has_io_error = is_io_error;
    w->retry_at_us = t->now_us + STORE_WATCH_RETRY;
    w->retry_pending = true;
    w->retry_token = state_token(t->state);
}

/* Counts samples, not time: after the whole process was paused, a write may be complete although its event has not
 * been delivered yet. */
void store_watch_on_sample(struct store_watch *w, struct turn *t)
{
    w->stalled_samples = state_store_backlog(t->state) > 0 ? w->stalled_samples + 1 : 0;
    if (w->stalled_samples < STORE_WATCH_STALL_SAMPLES || w->refusing)
        return;
    effect_log(t->out, LOG_ERROR_,
               "the disk has written nothing for %d s: nothing new is acknowledged until it does",
               STORE_WATCH_STALL_SAMPLES);
    w->refusing = true;
}

/* Failed batches stay in the backlog until a later one is stored, but the disk no longer works on them. */
static bool is_far_behind(const struct store_watch *w, const struct turn *t)
{
    return state_store_backlog(t->state) > STORE_WATCH_BACKLOG_MAX &&
           state_token(t->state) - w->retry_token >= STORE_WATCH_BACKLOG_MAX;
}

bool store_watch_may_store(struct store_watch *w, const struct turn *t)
{
    w->retry_pending = t->now_us < w->retry_at_us;
    return !w->retry_pending && !is_far_behind(w, t);
}

kith_time store_watch_deadline(const struct store_watch *w)
{
    return w->retry_pending ? w->retry_at_us : KITH_NEVER;
}

bool store_watch_refuse_write(const struct store_watch *w, struct turn *t,
                              const struct incoming *in)
{
    enum authority_verb verb = authority_verb_of(in->envelope->kind);

    if (!w->refusing || in->route == 0 ||
        (verb != AUTHORITY_APPLY && verb != AUTHORITY_CHANGE && verb != AUTHORITY_REGISTER &&
         verb != AUTHORITY_KEYS && verb != AUTHORITY_FORGET))
        return false;
    turn_fail(
        t, in, FAIL_CODE_NOT_READY,
        "this host's disk accepts no writes (it may be full or hung): fix it, or use another host");
    return true;
}
