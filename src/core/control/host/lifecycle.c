#include "core/control/host/lifecycle.h"

#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/stopping.h"
#include "core/control/host/admission.h"
#include "core/control/host/app_token.h"
#include "core/control/host/attaching.h"
#include "core/control/host/checking.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/draining.h"
#include "core/control/host/exits.h"
#include "core/control/host/fencing.h"
#include "core/control/host/launch.h"
#include "core/control/host/local.h"
#include "core/control/host/log_source.h"
#include "core/control/host/mounting.h"
#include "core/control/host/rebind.h"
#include "core/control/host/rendering.h"
#include "core/control/host/rolling.h"
#include "core/control/host/run_here.h"
#include "core/control/host/unsealing.h"
#include "lib/base/plant.h"

#define SIGNAL_KILL 9
#define NOT_STARTED 127 /* as in shells, for a command that is not found */

void lifecycle_signal(struct turn *t, const struct ulid *id, int signal)
{
    struct effect effect = {.kind = EFFECT_SIGNAL, .signal = {.instance = *id, .signal = signal}};

    effects_add(t->out, &effect);
}

void lifecycle_clean(struct turn *t, const struct ulid *id)
{
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CLEAN, .wait = state_token(t->state), .clean = *id});
}

void lifecycle_set_idle(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                        enum instance_state state)
{
    ports_release(&locals->ports, &i->id);
    i->phase = PHASE_IDLE;
    i->state = state;
    i->pid = 0;
    i->waits_n = 0;
    i->will_restart = false;
    i->ended_us = t->now_us;
    local_write(c, t, i);
}

static void start_process(struct context *c, struct turn *t, struct local *i)
{
    struct arena mem = {0};

    rebind_use_current_addr(i);
    app_token_renew(c, t, i);
    launch_resolve(c, i);
    if (!unsealing_decrypt(c, t, i, &mem)) { /* a secret became unavailable during the port check */
        arena_deinit(&mem);
        return;
    }
    rendering_prepare_start(c, i, &mem);
    log_source_prepare_start(c, i);
    data_dirs_prepare_start(c, i, &i->run);
    mounting_resolve(c, i);
    if (i->run.container.in_stack && !i->run_ms)
        i->run.version =
            version_oldest_equivalent(t->state, &i->service, &i->spec_id, /* checks= */ false);
    i->run.ports = i->ports;
    i->run.ports_n = i->ports_n;
    fencing_prepare_start(c, i);
    i->values_hash = values_hash(&c->catalog, i->spec);
    i->phase = PHASE_STARTING;
    i->fetching = FETCHING_NONE;
    i->state = INSTANCE_STATE_STARTING;
    i->pid = 0;
    i->started_ms = t->wall_us / KITH_MS;
    i->waits_n = 0;
    i->rollout_wait = (struct rollout_wait){0};
    i->started_ok = false;
    i->fails = 0;
    i->unstartable = false;
    i->done = false;
    local_set_reason(i, "starts");
    local_write(c, t, i);
    local_put_intent(t, i);
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_START, .wait = state_token(t->state), .start = i->run});
    i->run.files_n = 0; /* the files are allocated in mem */
    unsealing_wipe(i);
    arena_deinit(&mem);
}

/* Has the daemon test whether the chosen ports are free. lifecycle_on_ports_checked() receives the ports that are in
 * use. */
static void check_ports(struct context *c, struct turn *t, struct local *i)
{
    i->phase = PHASE_CLAIMING;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CLAIM,
                            .claim = {.instance = i->id,
                                      .addr = bytes_str(c->host.bind),
                                      .ports = i->ports,
                                      .ports_n = i->ports_n},
                        });
}

void lifecycle_begin(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    if (!admission_assign_devices(locals, c, i) || !launch_choose_ports(locals, t, i))
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
    else if (i->ports_n && !attaching_has_namespace(i->spec) && !PLANTED(PLANT_PORT_TWICE))
        /* Skipped under fault injection (PLANTED), since the port check would mask the fault. */
        check_ports(c, t, i);
    else
        start_process(c, t, i);
}

static bool is_fixed(const struct local *i, uint16_t port)
{
    for (uint32_t k = 0; k < i->spec->ports_n; k++) {
        if (i->spec->ports[k].port == port)
            return true;
    }
    return false;
}

void lifecycle_on_ports_checked(struct locals *locals, struct context *c, struct turn *t,
                                struct local *i, const struct event_claimed *e)
{
    if (i->phase != PHASE_CLAIMING)
        return;
    i->phase = PHASE_IDLE;
    for (uint32_t k = 0; k < e->ports_n; k++) {
        if (is_fixed(i, e->ports[k].port)) {
            local_set_reason(i, "port %u of this host is in use by another program",
                             e->ports[k].port);
            lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
            return;
        }
        ports_avoid(&locals->ports, e->ports[k].port, t->now_us);
    }
    if (!e->ports_n && i->state == INSTANCE_STATE_PENDING && !c->leaving && !c->halting &&
        !mounting_must_wait(locals, c, t, i))
        start_process(c, t, i);
    /* Otherwise host_reconcile() decides again. */
}

/* Includes how the previous process exited, which would otherwise be visible only between two starts. */
static void set_started_reason(struct local *i, const char *how)
{
    struct buf before = {0};

    exits_print(&before, i);
    if (i->exit_history.count)
        local_set_reason(i, "%s; before that it %s", how, buf_cstr(&before));
    else
        local_set_reason(i, "%s", how);
    buf_deinit(&before);
}

/* Whether the same version is healthy on another host. */
static bool runs_elsewhere(const struct context *c, const struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    const struct instance *other;

    if (!s)
        return false;
    INSTANCES_FOREACH (other, service_instances(s)) {
        if (!ulid_equal(instance_node(other), &c->self) && !other->young &&
            instance_is_healthy(&c->catalog, other) &&
            ulid_equal(instance_spec(other), &i->spec_id))
            return true;
    }
    return false;
}

/* If this host is the cause, the instance is refused, so that another host takes the slot. */
static void handle_start_failure(struct locals *locals, struct context *c, struct turn *t,
                                 struct local *i, const struct event_started *e)
{
    struct buf how = {0};

    buf_printf(&how, "could not be started: " BYTES_FMT, BYTES_ARG(e->why));
    local_delete_intent(t, i);
    if (i->fetching == FETCHING_CANCELLED) {
        i->started_ms = 0;
        local_set_reason(i, "was stopped while its image or artifact was being fetched");
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
    } else if (e->hook_status) {
        i->exit_status = e->hook_status;
        exits_apply_policy(locals, c, t, i, buf_cstr(&how));
    } else if (i->run_ms && (!e->by_host || run_here_must_fail(t, i))) {
        i->exit_status = NOT_STARTED;
        exits_apply_policy(locals, c, t, i, buf_cstr(&how));
    } else if (e->by_host || runs_elsewhere(c, i)) {
        i->run_retried = true;
        if (ulid_is_zero(&i->data))
            i->started_ms = 0; /* it never ran here, so nothing binds its slot to this host */
        local_set_reason(i, "%s", buf_cstr(&how));
        effect_log(t->out, LOG_WARN_, "instance %s of " BYTES_FMT " %s", ulid_text(&i->id).s,
                   BYTES_ARG(i->spec->name), buf_cstr(&how));
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
    } else {
        i->unstartable = true;
        exits_restart(locals, c, t, i, buf_cstr(&how));
    }
    buf_deinit(&how);
}

/* Handles an EVENT_STARTED that only reports the progress of a fetch. */
static void report_fetching(struct context *c, struct turn *t, struct local *i,
                            const struct event_started *e)
{
    if (i->fetching == FETCHING_NONE)
        i->fetching = FETCHING;
    local_set_reason(i, BYTES_FMT, BYTES_ARG(e->why));
    local_write(c, t, i);
}

void lifecycle_on_started(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                          const struct event_started *e)
{
    if (i->phase != PHASE_STARTING)
        return;
    if (e->fetches) {
        report_fetching(c, t, i, e);
        return;
    }
    if (!e->by_host || !ulid_is_zero(&e->aside))
        data_dirs_on_started(locals, c, t, i, e);
    if (!e->pid) {
        handle_start_failure(locals, c, t, i, e);
        return;
    }
    c->counts.instances_started++;
    i->phase = PHASE_UP;
    i->pid = e->pid;
    i->started_ms = e->started_ms;
    checking_begin(i, t->now_us);
    listening_begin(locals, i);
    set_started_reason(
        i, i->state == INSTANCE_STATE_RUNNING ? "runs" : "started, waits for its first checks");
    local_write(c, t, i);
}

void lifecycle_on_exited(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                         const struct event_exited *e)
{
    struct buf how = {0};
    enum phase old_phase = i->phase;

    if (old_phase == PHASE_IDLE || old_phase == PHASE_CLAIMING)
        return;
    i->exit_status = e->exit_status;
    i->out_of_memory = e->ran_out;
    checking_end(i);
    local_delete_intent(t, i);
    exits_print(&how, i);
    if (old_phase != PHASE_ENDING && e->lapsed && i->run_ms) {
        i->abort_reason = EXITS_LEASE_LOST;
        exits_on_aborted(locals, c, t, i);
    } else if (old_phase != PHASE_ENDING && e->lapsed) {
        local_set_reason(i, "its lease expired while this daemon was down");
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
    } else if (old_phase != PHASE_ENDING) {
        c->counts.instances_ended++;
        exits_apply_policy(locals, c, t, i, buf_cstr(&how));
    } else if (i->will_restart && i->abort_reason) {
        exits_on_aborted(locals, c, t, i);
    } else if (i->will_restart) {
        i->phase = PHASE_IDLE;
        i->will_restart = false;
        i->state = INSTANCE_STATE_PENDING;
        i->pid = 0;
        i->restarts++;
        i->retry_us = t->now_us;
        local_write(c, t, i);
    } else {
        if (!i->killed && !i->final_state) /* otherwise the current reason is more informative */
            local_set_reason(i, "%s", buf_cstr(&how));
        lifecycle_set_idle(locals, c, t, i,
                           i->final_state ? i->final_state : INSTANCE_STATE_STOPPED);
    }
    lifecycle_clean(t, &i->id);
    buf_deinit(&how);
}

/* The timeout of the before_stop hook, which kith-run runs before it forwards the signal. */
static uint32_t hook_ms(const struct local *i)
{
    return i->run.before_stop.argv_n ? i->run.before_stop.timeout_ms : 0;
}

/* The grace period counts from the actual signal, even if this host stalled before sending it. */
static void send_stop_signal(struct turn *t, struct local *i)
{
    struct stop_policy stop = stopping_policy(i->spec);

    i->signal_us = 0;
    i->kill_us = t->now_us + (stop.grace_ms + hook_ms(i)) * KITH_MS;
    lifecycle_signal(t, &i->id, stop.signal);
}

/* Cancels a stop whose signal has not been sent. */
static void resume_running(struct context *c, struct turn *t, struct local *i, const char *why)
{
    i->phase = PHASE_UP;
    i->state = INSTANCE_STATE_RUNNING; /* only a running instance has its signal delayed */
    i->will_restart = i->unwanted = false;
    i->signal_us = 0;
    checking_resume(i, t->now_us);
    local_set_reason(i, "keeps running: %s", why);
    local_write(c, t, i);
}

void lifecycle_cancel_stop(struct context *c, struct turn *t, struct local *i)
{
    if (i->phase == PHASE_ENDING && i->unwanted && i->signal_us && rolling_is_current(c, t, i))
        resume_running(c, t, i, "its slot is wanted again");
}

/* Cancels a pending restart that should no longer happen. Returns whether it did. */
static bool try_cancel_restart(struct context *c, struct turn *t, struct local *i)
{
    const char *why =
        i->will_restart && !i->abort_reason && !i->waits_n ? rolling_cancel_reason(c, t, i) : NULL;

    if (why)
        resume_running(c, t, i, why);
    return why != NULL;
}

void lifecycle_stop(struct context *c, struct turn *t, struct local *i, bool restart,
                    const char *why)
{
    struct stop_policy stop = stopping_policy(i->spec);
    kith_time signal_us = draining_begin(c, t, i);

    i->phase = PHASE_ENDING;
    i->state = INSTANCE_STATE_STOPPING;
    i->will_restart = restart;
    i->abort_reason = NULL;
    i->unwanted = false;
    i->final_state = 0;
    i->killed = false;
    i->signal_us = signal_us;
    i->kill_us = (i->drain_until_us ? i->drain_until_us : signal_us) +
                 (stop.grace_ms + hook_ms(i)) * KITH_MS;
    checking_end(i);
    local_set_reason(i, "%s", why);
    local_write(c, t, i);
    catalog_set_lingering(&c->catalog, &c->self, &i->id, /* on= */ signal_us > t->now_us);
    if (signal_us == t->now_us && !draining_poll_requests(t, i))
        send_stop_signal(t, i);
}

void lifecycle_restart_now(struct context *c, struct turn *t, struct local *i, const char *why)
{
    lifecycle_stop(c, t, i, /* restart= */ true, why);
    catalog_set_lingering(&c->catalog, &c->self, &i->id, /* on= */ false);
    if (i->signal_us)
        send_stop_signal(t, i);
}

void lifecycle_stop_unwanted(struct context *c, struct turn *t, struct local *i, const char *why)
{
    lifecycle_stop(c, t, i, /* restart= */ false, why);
    i->unwanted = true;
}

void lifecycle_await_exit(struct context *c, struct turn *t, struct local *i)
{
    i->phase = PHASE_ENDING;
    i->state = INSTANCE_STATE_STOPPING;
    i->final_state = 0;
    i->kill_us = t->now_us + stopping_policy(i->spec).grace_ms * KITH_MS;
    checking_end(i);
    local_set_reason(i, "was signalled to stop before its daemon restarted");
    local_write(c, t, i);
}

/* Sends SIGKILL after the grace period. Only the first attempt is reported. */
static void kill_process(struct context *c, struct turn *t, struct local *i)
{
    struct stop_policy stop = stopping_policy(i->spec);

    lifecycle_signal(t, &i->id, SIGNAL_KILL);
    i->kill_us = t->now_us + LIFECYCLE_KILL_AGAIN;
    if (i->killed)
        return;
    i->killed = true;
    local_set_reason(i, "killed: it had not exited %u ms after signal %u", (unsigned)stop.grace_ms,
                     stop.signal);
    local_write(c, t, i);
    effect_log(t->out, LOG_WARN_, "instance %s of " BYTES_FMT " is " BYTES_FMT, ulid_text(&i->id).s,
               BYTES_ARG(i->spec->name), BYTES_ARG(buf_bytes(&i->reason)));
}

void lifecycle_tick(struct context *c, struct turn *t, struct local *i)
{
    if (i->phase == PHASE_ENDING && i->signal_us && t->now_us >= i->signal_us) {
        catalog_set_lingering(&c->catalog, &c->self, &i->id, /* on= */ false);
        if (!try_cancel_restart(c, t, i) && !draining_poll_requests(t, i))
            send_stop_signal(t, i);
    }
    if (i->phase == PHASE_ENDING && t->now_us >= i->kill_us)
        kill_process(c, t, i);
    if (i->phase == PHASE_UP)
        checking_tick(c, t, i);
    if (i->state == INSTANCE_STATE_STOPPED) /* an intended stop is not an outage */
        uptime_deinit(&i->uptime);
    else
        uptime_record(&i->uptime, i->state == INSTANCE_STATE_RUNNING, t->now_us);
}

kith_time lifecycle_deadline(const struct local *i)
{
    if (i->phase == PHASE_ENDING)
        return i->signal_us ? i->signal_us : i->kill_us;
    return i->phase == PHASE_UP ? checking_deadline(i) : KITH_NEVER;
}

/* ---- waiting for an image ---- */

void fetching_cancel(struct turn *t, struct local *i)
{
    if (i->fetching != FETCHING)
        return;
    i->fetching = FETCHING_CANCELLED;
    lifecycle_signal(t, &i->id, SIGNAL_KILL);
}

void fetching_cancel_if_stale(struct context *c, struct turn *t, struct local *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    const struct service_spec *spec = s ? service_spec(&c->catalog, s) : NULL;

    if (i->fetching == FETCHING && !i->on_fallback && spec &&
        (!bytes_equal(spec->container.image, i->spec->container.image) ||
         !bytes_equal(spec->artifact.url, i->spec->artifact.url) ||
         !bytes_equal(spec->artifact.sha256, i->spec->artifact.sha256)))
        fetching_cancel(t, i);
}
