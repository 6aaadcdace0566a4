#include "core/control/host/exits.h"

#include "core/control/host/checking.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/local.h"
#include "core/control/placement/version_check.h"

#define SIGNAL_TERM 15

void exits_print(struct buf *out, const struct local *i)
{
    int64_t exit_status = i->exit_status;

    if (exit_status == INT64_MIN)
        buf_str(out, "exited with unknown status");
    else if (exit_status < 0)
        buf_printf(out, "killed by signal %lld", (long long)-exit_status);
    else
        buf_printf(out, "exited with status %lld", (long long)exit_status);
    if (i->ran_out)
        buf_str(out, ": it needed more memory than resources.limits allow");
}

static void finish(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    i->done = true;
    i->ended_ms = t->wall_us / KITH_MS;
    lifecycle_rest(locals, c, t, i, INSTANCE_STATE_STOPPED);
}

void exits_again(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                 const char *how)
{
    static const struct restart_policy none = {.max = 1};
    kith_time wait_us;

    i->phase = PHASE_IDLE;
    i->pid = 0;
    i->ends++;
    if (!restart_again(&i->history, i->spec ? &i->spec->restart : &none, i->lasted, t->now_us,
                       &wait_us)) {
        local_say(i, "%s; failed: no restarts left", how);
        if (i->run_ms) /* no other host retries a run: it is recorded as finished */
            finish(locals, c, t, i);
        else
            lifecycle_rest(locals, c, t, i, INSTANCE_STATE_FAILED);
        return;
    }
    i->state = INSTANCE_STATE_PENDING;
    i->restarts++;
    i->retry_us = t->now_us + wait_us;
    bool whole = wait_us >= KITH_SEC && wait_us % KITH_SEC == 0;

    local_say(i, "%s" VERSION_CHECK_RESTART_TEXT "%lld %s", how,
              (long long)(wait_us / (whole ? KITH_SEC : KITH_MS)), whole ? "s" : "ms");
    local_write(c, t, i);
}

static bool is_the_end(const struct local *i)
{
    if (i->spec && i->spec->stack.name.len && !i->run_ms && i->exit_status == INT64_MIN)
        return false; /* it did not exit: its host went down while it ran */
    return i->spec && (i->spec->on_exit == ON_EXIT_NEVER ||
                       (i->spec->on_exit == ON_EXIT_ON_FAILURE && i->exit_status == 0));
}

void exits_ended(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                 const char *how)
{
    if (!is_the_end(i)) {
        exits_again(locals, c, t, i, how);
        return;
    }
    local_say(i, "%s", how);
    finish(locals, c, t, i);
}

void exits_cut_short(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    struct buf how = {0};

    buf_printf(&how, "%s: ", i->ill);
    exits_print(&how, i);
    if (i->run_ms && i->exit_status == 0)
        i->exit_status = -SIGNAL_TERM; /* a clean exit after the stop signal is not a success */
    if (i->run_ms)
        exits_ended(locals, c, t, i, buf_cstr(&how));
    else
        exits_again(locals, c, t, i, buf_cstr(&how));
    buf_deinit(&how);
}

static void cut_short(struct context *c, struct turn *t, struct local *i, const char *what,
                      kith_time most_us)
{
    struct buf why = {0};

    buf_printf(&why, "stops: it %s %lld ms", what, (long long)(most_us / KITH_MS));
    lifecycle_stop(c, t, i, /* again= */ true, buf_cstr(&why));
    i->ill = i->run_ms ? "took too long" : "was not healthy for too long";
    buf_deinit(&why);
}

void exits_check_failed(struct context *c, struct turn *t, struct local *i, struct bytes output)
{
    const char *what = i->starts_up ? "failed its startup check" : "failed its liveness check";
    struct buf why = {0};

    buf_printf(&why, "stops: it %s (%u in a row): " BYTES_FMT, what, i->vital.fails,
               BYTES_ARG(output));
    lifecycle_stop(c, t, i, /* again= */ true, buf_cstr(&why));
    i->ill = what;
    buf_deinit(&why);
}

static bool is_ill(const struct local *i)
{
    return i->phase == PHASE_UP && i->spec->check.kind != CHECK_KIND_NONE &&
           i->state != INSTANCE_STATE_RUNNING && !checking_excuses(i);
}

static kith_time look_at_health(struct context *c, struct turn *t, struct local *i)
{
    kith_time most_us = i->spec ? i->spec->restart.unhealthy_ms * KITH_MS : 0;

    if (!most_us || !is_ill(i)) {
        i->ill_us = 0;
        return KITH_NEVER;
    }
    if (!i->ill_us)
        i->ill_us = t->now_us;
    if (t->now_us < i->ill_us + most_us)
        return i->ill_us + most_us;
    i->ill_us = 0;
    cut_short(c, t, i, "has not been healthy for", most_us);
    return KITH_NEVER;
}

/* A run that a new daemon adopted has already used part of its time. */
static kith_time look_at_run(struct context *c, struct turn *t, struct local *i)
{
    int64_t most_ms = i->run_ms && i->spec ? (int64_t)i->spec->job.timeout_ms : 0;

    if (!most_ms || i->phase != PHASE_UP) {
        i->run_until_us = 0;
        return KITH_NEVER;
    }
    if (!i->run_until_us) {
        int64_t had_ms = t->wall_us / KITH_MS - i->started_ms;

        had_ms = had_ms < 0 ? 0 : had_ms > most_ms ? most_ms : had_ms;
        i->run_until_us = t->now_us + (most_ms - had_ms) * KITH_MS;
    }
    if (t->now_us < i->run_until_us)
        return i->run_until_us;
    i->run_until_us = 0;
    cut_short(c, t, i, "has run for", most_ms * KITH_MS);
    return KITH_NEVER;
}

kith_time exits_time(struct context *c, struct turn *t, struct local *i)
{
    return kith_time_min(look_at_health(c, t, i), look_at_run(c, t, i));
}
