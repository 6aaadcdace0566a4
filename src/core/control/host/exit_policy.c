#include "core/control/host/exit_policy.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/host/crash_streak.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/local_instance.h"

#define SIGNAL_TERM 15

void exit_policy_print_status(struct buf *out, const struct local_instance *i)
{
    int64_t exit_status = i->exit_status;

    if (exit_status == INT64_MIN)
        buf_str(out, "exited with unknown status");
    else if (exit_status < 0)
        buf_printf(out, "killed by signal %lld", (long long)-exit_status);
    else
        buf_printf(out, "exited with status %lld", (long long)exit_status);
    if (i->out_of_memory)
        buf_str(out, ": it needed more memory than resources.limits allow");
    /* Everyone who may see a service reads its reasons, so they name no neighbour (requests/why_memory.h). */
    if (i->host_oom)
        buf_str(out, ": its host ran out of memory");
}

static void mark_done(struct local_instances *locals, struct context *c, struct turn *t,
                      struct local_instance *i)
{
    i->done = true;
    i->ended_ms = t->wall_us / KITH_MS;
    lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
}

void exit_policy_restart(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, const char *how)
{
    static const struct restart_policy default_policy = {.max = 1};
    kith_time wait_us;

    i->phase = PHASE_IDLE;
    i->pid = 0;
    i->exits++;
    crash_streak_on_exit(i, how, t->now_us);
    if (!restart_on_exit(&i->exit_history, i->spec ? &i->spec->restart : &default_policy,
                         i->started_ok, t->now_us, &wait_us)) {
        local_instance_set_reason(i, "%s; failed: no restarts left", how);
        if (i->scheduled_run_ms) /* no other host retries a run: it is recorded as finished */
            mark_done(locals, c, t, i);
        else
            lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_FAILED);
        return;
    }
    i->state = INSTANCE_STATE_PENDING;
    i->restarts++;
    i->retry_us = t->now_us + wait_us;
    bool in_seconds = wait_us >= KITH_SEC && wait_us % KITH_SEC == 0;

    local_instance_set_reason(i, "%s; starts again in %lld %s", how,
                              (long long)(wait_us / (in_seconds ? KITH_SEC : KITH_MS)),
                              in_seconds ? "s" : "ms");
    local_instance_publish(c, t, i);
}

static bool is_final_exit(const struct local_instance *i)
{
    if (i->spec && i->spec->stack.name.len && !i->scheduled_run_ms && i->exit_status == INT64_MIN)
        return false; /* it did not exit: its host went down while it ran */
    return i->spec && (i->spec->on_exit == ON_EXIT_NEVER ||
                       (i->spec->on_exit == ON_EXIT_ON_FAILURE && i->exit_status == 0));
}

/* Some servers exit with status 0 after a failed boot. Jobs and migrations may inherit a check that never passes. */
static bool is_failed_boot(const struct catalog *c, const struct local_instance *i)
{
    return i->exit_status == 0 && i->spec->stack.docker_defaults &&
           i->spec->check.kind != CHECK_KIND_NONE && !i->started_ok &&
           !ulid_equal(&i->healthy_spec, &i->spec_id) && !i->scheduled_run_ms &&
           !name_refs_is_migration(c, catalog_get(c, &i->service));
}

void exit_policy_apply(struct local_instances *locals, struct context *c, struct turn *t,
                       struct local_instance *i, const char *how)
{
    if (!is_final_exit(i)) {
        exit_policy_restart(locals, c, t, i, how);
        return;
    }
    if (is_failed_boot(&c->catalog, i)) {
        local_instance_set_reason(
            i, "%s before its health check passed; disable the check if it is meant to exit", how);
        i->exit_status = 1; /* hosts and clients read 0 as success */
    } else {
        local_instance_set_reason(i, "%s", how);
    }
    mark_done(locals, c, t, i);
}

void exit_policy_on_aborted(struct local_instances *locals, struct context *c, struct turn *t,
                            struct local_instance *i)
{
    struct buf how = {0};

    buf_printf(&how, "%s: ", i->abort_reason);
    exit_policy_print_status(&how, i);
    if (i->scheduled_run_ms && i->exit_status == 0)
        i->exit_status = -SIGNAL_TERM; /* a clean exit after the stop signal is not a success */
    if (i->scheduled_run_ms)
        exit_policy_apply(locals, c, t, i, buf_cstr(&how));
    else
        exit_policy_restart(locals, c, t, i, buf_cstr(&how));
    buf_deinit(&how);
}

static void abort_on_timeout(struct context *c, struct turn *t, struct local_instance *i,
                             const char *what, kith_time limit_us)
{
    struct buf why = {0};

    buf_printf(&why, "stops: it %s %lld ms", what, (long long)(limit_us / KITH_MS));
    lifecycle_stop(c, t, i, /* restart= */ true, buf_cstr(&why));
    i->abort_reason = i->scheduled_run_ms ? "took too long" : "was not healthy for too long";
    buf_deinit(&why);
}

void exit_policy_on_check_failed(struct context *c, struct turn *t, struct local_instance *i,
                                 struct bytes output)
{
    const char *what = i->in_startup ? "failed its startup check" : "failed its liveness check";
    struct buf why = {0};

    buf_printf(&why, "stops: it %s (%u in a row): " BYTES_FMT, what, i->liveness.fails,
               BYTES_ARG(output));
    lifecycle_stop(c, t, i, /* restart= */ true, buf_cstr(&why));
    i->abort_reason = what;
    buf_deinit(&why);
}

static bool is_unhealthy(const struct local_instance *i)
{
    return i->phase == PHASE_UP && i->spec->check.kind != CHECK_KIND_NONE &&
           i->state != INSTANCE_STATE_RUNNING && !health_probes_is_gated(i);
}

static kith_time check_unhealthy_timeout(struct context *c, struct turn *t,
                                         struct local_instance *i)
{
    kith_time limit_us = i->spec ? i->spec->restart.unhealthy_ms * KITH_MS : 0;

    if (!limit_us || !is_unhealthy(i)) {
        i->unhealthy_us = 0;
        return KITH_NEVER;
    }
    if (!i->unhealthy_us)
        i->unhealthy_us = t->now_us;
    if (t->now_us < i->unhealthy_us + limit_us)
        return i->unhealthy_us + limit_us;
    i->unhealthy_us = 0;
    abort_on_timeout(c, t, i, "has not been healthy for", limit_us);
    return KITH_NEVER;
}

/* A run that a new daemon adopted has already used part of its time. */
static kith_time check_run_timeout(struct context *c, struct turn *t, struct local_instance *i)
{
    int64_t limit_ms = i->scheduled_run_ms && i->spec ? (int64_t)i->spec->job.timeout_ms : 0;

    if (!limit_ms || i->phase != PHASE_UP) {
        i->run_until_us = 0;
        return KITH_NEVER;
    }
    if (!i->run_until_us) {
        int64_t elapsed_ms = t->wall_us / KITH_MS - i->started_ms;

        elapsed_ms = elapsed_ms < 0 ? 0 : elapsed_ms > limit_ms ? limit_ms : elapsed_ms;
        i->run_until_us = t->now_us + (limit_ms - elapsed_ms) * KITH_MS;
    }
    if (t->now_us < i->run_until_us)
        return i->run_until_us;
    i->run_until_us = 0;
    abort_on_timeout(c, t, i, "has run for", limit_ms * KITH_MS);
    return KITH_NEVER;
}

kith_time exit_policy_tick(struct context *c, struct turn *t, struct local_instance *i)
{
    return kith_time_min(check_unhealthy_timeout(c, t, i), check_run_timeout(c, t, i));
}
