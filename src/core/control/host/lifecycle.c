#include "core/control/host/lifecycle.h"

#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/graceful_stop.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/host/admission.h"
#include "core/control/host/app_token.h"
#include "core/control/host/crash_streak.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/data_faults.h"
#include "core/control/host/eviction.h"
#include "core/control/host/exit_policy.h"
#include "core/control/host/fencing.h"
#include "core/control/host/file_templates.h"
#include "core/control/host/first_check.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/launch.h"
#include "core/control/host/local_instance.h"
#include "core/control/host/local_job.h"
#include "core/control/host/local_migration.h"
#include "core/control/host/local_secrets.h"
#include "core/control/host/log_source.h"
#include "core/control/host/memory_pressure.h"
#include "core/control/host/net_attach.h"
#include "core/control/host/rebind.h"
#include "core/control/host/request_drain.h"
#include "core/control/host/rolling_update.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/secrets/secret_versions.h"
#include "lib/base/plant.h"

#include <assert.h>

#define SIGNAL_KILL             9
#define EXIT_STATUS_NOT_STARTED 127 /* as in shells, for a command that is not found */
#define DATA_FAULT_RETRY        (1 * KITH_SEC)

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

void lifecycle_set_idle(struct local_instances *locals, struct context *c, struct turn *t,
                        struct local_instance *i, enum instance_state state)
{
    ports_release(&locals->ports, &i->id);
    i->phase = PHASE_IDLE;
    i->state = state;
    i->pid = 0;
    i->waits_for_n = 0;
    i->will_restart = false;
    i->ended_us = t->now_us;
    local_migration_unlock(i);
    local_instance_publish(c, t, i);
}

/* Call before `started_ms` changes, because that identifies the process whose restart was requested. */
static void discard_layer_if_requested(const struct context *c, struct turn *t,
                                       const struct local_instance *i)
{
    const struct placement *p = local_own_placement(c, i);

    if (p && p->row.recreate && p->row.restart_started_ms == i->started_ms)
        effects_add(t->out, &(struct effect){.kind = EFFECT_DISCARD, .clean = i->id});
}

static void start_process(struct context *c, struct turn *t, struct local_instance *i)
{
    struct arena mem = {0};

    rebind_use_current_addr(i);
    app_token_renew(c, t, i);
    launch_resolve(c, i);
    if (!local_secrets_decrypt(c, t, i,
                               &mem)) { /* a secret became unavailable during the port check */
        arena_deinit(&mem);
        return;
    }
    file_templates_render(c, i, &mem);
    log_source_prepare_start(c, i);
    data_dirs_prepare_start(c, i, &i->launch);
    volume_mounts_resolve(c, &i->launch.container, &i->launch_mem);
    discard_layer_if_requested(c, t, i);
    if (i->launch.container.in_stack && !i->scheduled_run_ms)
        i->launch.version =
            version_oldest_equivalent(t->state, &i->service, &i->spec_id, /* checks= */ false);
    i->launch.ports = i->ports;
    i->launch.ports_n = i->ports_n;
    i->launch.oom_score = memory_pressure_first_score(c, i);
    i->launch.postgres = (struct postgres_options){.enabled = spec_syncs_postgres(i->spec),
                                                   .keeps_wal = i->spec->backup != NULL};
    i->launch.upgrade =
        data_upgrade_make_options(t->state, &i->service, &i->spec_id, i->spec,
                                  ulid_equal(&i->healthy_spec, &i->spec_id), &i->launch_mem);
    fencing_prepare_start(c, i);
    i->values_hash = spec_vars_hash(&c->catalog, i->spec);
    i->secrets_version = secret_versions_newest(t->state, i->spec);
    i->awaits_clearance = false;
    i->phase = PHASE_STARTING;
    i->fetching = FETCHING_NONE;
    i->state = INSTANCE_STATE_STARTING;
    i->pid = 0;
    i->started_ms = t->wall_us / KITH_MS;
    i->waits_for_n = 0;
    i->rollout_wait = (struct rollout_wait){0};
    i->started_ok = false;
    i->failed_checks = 0;
    i->unstartable = false;
    i->done = false;
    local_instance_set_reason(i, "starts");
    local_instance_publish(c, t, i);
    start_intent_put(t, i);
    effects_add(
        t->out,
        &(struct effect){.kind = EFFECT_START, .wait = state_token(t->state), .start = i->launch});
    i->launch.files_n = 0; /* the files are allocated in mem */
    local_secrets_wipe(i);
    arena_deinit(&mem);
}

/* Has the daemon test whether the chosen ports are free. lifecycle_on_ports_checked() receives the ports that are in
 * use. */
static void check_ports(struct context *c, struct turn *t, struct local_instance *i)
{
    i->phase = PHASE_CHECKING_PORTS;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_PROBE_PORTS,
                            .probe_ports = {.instance = i->id,
                                            .addr = bytes_str(c->host.bind),
                                            .ports = i->ports,
                                            .ports_n = i->ports_n},
                        });
}

void lifecycle_start(struct local_instances *locals, struct context *c, struct turn *t,
                     struct local_instance *i)
{
    if (!admission_assign_devices(locals, c, i) || !launch_choose_ports(locals, t, i))
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
    else if (i->ports_n && !net_attach_has_namespace(i->spec) && !PLANTED(PLANT_PORT_TWICE))
        /* Skipped under fault injection (PLANTED), since the port check would mask the fault. */
        check_ports(c, t, i);
    else
        start_process(c, t, i);
}

static bool is_fixed_port(const struct local_instance *i, uint16_t port)
{
    for (uint32_t k = 0; k < i->spec->ports_n; k++) {
        if (i->spec->ports[k].port == port)
            return true;
    }
    return false;
}

void lifecycle_on_ports_checked(struct local_instances *locals, struct context *c, struct turn *t,
                                struct local_instance *i, const struct event_ports_probed *e)
{
    if (i->phase != PHASE_CHECKING_PORTS)
        return;
    i->phase = PHASE_IDLE;
    for (uint32_t k = 0; k < e->ports_n; k++) {
        if (is_fixed_port(i, e->ports[k].port)) {
            local_instance_set_reason(i, "port %u of this host is in use by another program",
                                      e->ports[k].port);
            lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
            return;
        }
        ports_avoid(&locals->ports, e->ports[k].port, t->now_us);
    }
    if (!e->ports_n && i->state == INSTANCE_STATE_PENDING && !c->leaving && !c->halting &&
        !volume_mounts_must_wait(locals, c, t, i))
        start_process(c, t, i);
    /* Otherwise host_reconcile() decides again. */
}

/* Includes how the previous process exited, which would otherwise be visible only between two starts. */
static void set_started_reason(struct local_instance *i, const char *how)
{
    struct buf before = {0};

    exit_policy_print_status(&before, i);
    if (i->exit_history.count)
        local_instance_set_reason(i, "%s; before that it %s", how, buf_cstr(&before));
    else
        local_instance_set_reason(i, "%s", how);
    buf_deinit(&before);
}

/* Whether the same version is healthy on another host. */
static bool is_healthy_elsewhere(const struct context *c, const struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    const struct instance *other;

    if (!s)
        return false;
    INSTANCES_FOREACH (other, service_instances(s)) {
        if (!ulid_equal(instance_node(other), &c->self) && !other->warming_up &&
            instance_is_healthy(&c->catalog, other) &&
            ulid_equal(instance_spec(other), &i->spec_id))
            return true;
    }
    return false;
}

/* If this host is the cause, the instance is refused, so that another host takes the slot. */
static void handle_start_failure(struct local_instances *locals, struct context *c, struct turn *t,
                                 struct local_instance *i, const struct event_started *e)
{
    struct buf how = {0};

    buf_printf(&how, "could not be started: " BYTES_FMT, BYTES_ARG(e->why));
    start_intent_delete(t, i);
    if (i->fetching == FETCHING_CANCELLED) {
        i->started_ms = 0;
        local_instance_set_reason(i, "was stopped before its process had started");
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
    } else if (e->data_fault && !i->scheduled_run_ms) {
        i->retry_us = t->now_us + DATA_FAULT_RETRY;
        local_instance_set_reason(i, "%s", buf_cstr(&how));
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_PENDING);
    } else if (e->hook_status) {
        i->exit_status = e->hook_status;
        exit_policy_apply(locals, c, t, i, buf_cstr(&how));
    } else if (i->scheduled_run_ms && (!e->host_fault || local_job_must_fail(t, i))) {
        i->exit_status = EXIT_STATUS_NOT_STARTED;
        exit_policy_apply(locals, c, t, i, buf_cstr(&how));
    } else if (e->host_fault || is_healthy_elsewhere(c, i)) {
        i->run_retried = true;
        if (ulid_is_zero(&i->data_lineage))
            i->started_ms = 0; /* it never ran here, so nothing binds its slot to this host */
        local_instance_set_reason(i, "%s", buf_cstr(&how));
        effect_log(t->out, LOG_WARN_, "instance %s of " BYTES_FMT " %s", ulid_text(&i->id).s,
                   BYTES_ARG(i->spec->name), buf_cstr(&how));
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
    } else {
        i->unstartable = true;
        exit_policy_restart(locals, c, t, i, buf_cstr(&how));
    }
    buf_deinit(&how);
}

/* Handles an EVENT_STARTED that only reports the progress of a fetch. */
static void report_fetching(struct context *c, struct turn *t, struct local_instance *i,
                            const struct event_started *e)
{
    assert(i->phase == PHASE_STARTING);
    if (i->fetching == FETCHING_NONE)
        i->fetching = FETCHING;
    local_instance_set_reason(i, BYTES_FMT, BYTES_ARG(e->why));
    local_instance_publish(c, t, i);
}

void lifecycle_on_started(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i, const struct event_started *e)
{
    if (i->phase != PHASE_STARTING)
        return;
    if (e->pulling) {
        report_fetching(c, t, i, e);
        return;
    }
    if (e->data_fault)
        data_faults_record(c, t, i, e);
    else if (!e->host_fault || !ulid_is_zero(&e->retained_lineage))
        data_dirs_on_started(locals, c, t, i, e);
    if (!e->pid) {
        handle_start_failure(locals, c, t, i, e);
        return;
    }
    c->counters.instances_started++;
    i->phase = PHASE_UP;
    i->pid = e->pid;
    i->started_ms = e->started_ms;
    crash_streak_on_started(i, t->now_us);
    route_wait_begin(t, i);
    health_probes_begin(i, t->now_us);
    listen_wait_begin(locals, i);
    if (i->docker_timing && first_check_may_be_early(c, t, i)) {
        i->docker_timing = false;
        listen_wait_expedite_check(i, t->now_us);
    }
    set_started_reason(
        i, i->state == INSTANCE_STATE_RUNNING ? "runs" : "started, waits for its first checks");
    local_instance_publish(c, t, i);
}

void lifecycle_on_exited(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, const struct event_exited *e)
{
    struct buf how = {0};
    enum process_phase old_phase = i->phase;

    if (old_phase == PHASE_IDLE || old_phase == PHASE_CHECKING_PORTS)
        return;
    i->exit_status = e->exit_status;
    i->out_of_memory = e->oom_killed;
    i->host_oom = e->host_oom && old_phase != PHASE_ENDING; /* else the signal may be this host's */
    if (i->host_oom)
        memory_pressure_on_kill(c, t, i);
    health_probes_end(i);
    start_intent_delete(t, i);
    exit_policy_print_status(&how, i);
    if (old_phase != PHASE_ENDING && e->lease_expired && i->scheduled_run_ms) {
        i->abort_reason = EXIT_REASON_LEASE_LOST;
        exit_policy_on_aborted(locals, c, t, i);
    } else if (old_phase != PHASE_ENDING && e->lease_expired) {
        local_instance_set_reason(i, "its lease expired while this daemon was down");
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
    } else if (old_phase != PHASE_ENDING) {
        c->counters.instances_ended++;
        exit_policy_apply(locals, c, t, i, buf_cstr(&how));
    } else if (i->will_restart && i->abort_reason) {
        exit_policy_on_aborted(locals, c, t, i);
    } else if (i->will_restart) {
        i->phase = PHASE_IDLE;
        i->will_restart = false;
        i->state = INSTANCE_STATE_PENDING;
        i->pid = 0;
        i->restarts++;
        i->retry_us = t->now_us;
        local_instance_publish(c, t, i);
    } else {
        if (!i->killed && !i->final_state) /* otherwise the current reason is more informative */
            local_instance_set_reason(i, "%s", buf_cstr(&how));
        lifecycle_set_idle(locals, c, t, i,
                           i->final_state ? i->final_state : INSTANCE_STATE_STOPPED);
    }
    eviction_on_exited(c, t, i, e);
    lifecycle_clean(t, &i->id);
    buf_deinit(&how);
}

/* The timeout of the before_stop hook, which kith-run runs before it forwards the signal. */
static uint32_t stop_hook_timeout_ms(const struct local_instance *i)
{
    return i->launch.before_stop.argv_n ? i->launch.before_stop.timeout_ms : 0;
}

/* The grace period counts from the actual signal, even if this host stalled before sending it. */
static void send_stop_signal(struct turn *t, struct local_instance *i)
{
    struct stop_policy stop = graceful_stop_policy(i->spec);

    assert(i->phase == PHASE_ENDING);
    i->signal_us = 0;
    i->kill_us = t->now_us + (stop.grace_ms + stop_hook_timeout_ms(i)) * KITH_MS;
    lifecycle_signal(t, &i->id, stop.signal);
}

/* Cancels a stop whose signal has not been sent. */
static void resume_running(struct context *c, struct turn *t, struct local_instance *i,
                           const char *why)
{
    assert(i->phase == PHASE_ENDING && i->signal_us);
    i->phase = PHASE_UP;
    i->state = INSTANCE_STATE_RUNNING; /* only a running instance has its signal delayed */
    i->will_restart = i->unwanted = false;
    i->signal_us = 0;
    health_probes_resume(i, t->now_us);
    local_instance_set_reason(i, "keeps running: %s", why);
    local_instance_publish(c, t, i);
}

void lifecycle_cancel_stop(struct context *c, struct turn *t, struct local_instance *i)
{
    if (i->phase == PHASE_ENDING && i->unwanted && i->signal_us && rolling_is_current(c, t, i))
        resume_running(c, t, i, "its slot is wanted again");
}

/* Cancels a pending restart that should no longer happen. Returns whether it did. */
static bool try_cancel_restart(struct context *c, struct turn *t, struct local_instance *i)
{
    const char *why = i->will_restart && !i->abort_reason && !i->waits_for_n
                          ? rolling_cancel_reason(c, t, i)
                          : NULL;

    if (why)
        resume_running(c, t, i, why);
    return why != NULL;
}

void lifecycle_stop(struct context *c, struct turn *t, struct local_instance *i, bool restart,
                    const char *why)
{
    struct stop_policy stop = graceful_stop_policy(i->spec);
    kith_time signal_us = request_drain_begin(c, t, i);

    i->phase = PHASE_ENDING;
    i->state = INSTANCE_STATE_STOPPING;
    i->will_restart = restart;
    i->abort_reason = NULL;
    i->unwanted = false;
    i->final_state = 0;
    i->killed = false;
    i->signal_us = signal_us;
    i->kill_us = (i->drain_until_us ? i->drain_until_us : signal_us) +
                 (stop.grace_ms + stop_hook_timeout_ms(i)) * KITH_MS;
    health_probes_end(i);
    local_instance_set_reason(i, "%s", why);
    local_instance_publish(c, t, i);
    catalog_set_draining(&c->catalog, &c->self, &i->id, /* on= */ signal_us > t->now_us);
    if (signal_us == t->now_us && !request_drain_poll(t, i))
        send_stop_signal(t, i);
}

void lifecycle_restart_now(struct context *c, struct turn *t, struct local_instance *i,
                           const char *why)
{
    lifecycle_stop(c, t, i, /* restart= */ true, why);
    catalog_set_draining(&c->catalog, &c->self, &i->id, /* on= */ false);
    if (i->signal_us)
        send_stop_signal(t, i);
}

void lifecycle_stop_unwanted(struct context *c, struct turn *t, struct local_instance *i,
                             const char *why)
{
    lifecycle_stop(c, t, i, /* restart= */ false, why);
    i->unwanted = true;
}

void lifecycle_await_exit(struct context *c, struct turn *t, struct local_instance *i)
{
    i->phase = PHASE_ENDING;
    i->state = INSTANCE_STATE_STOPPING;
    i->final_state = 0;
    i->kill_us = t->now_us + graceful_stop_policy(i->spec).grace_ms * KITH_MS;
    health_probes_end(i);
    local_instance_set_reason(i, "was signalled to stop before its daemon restarted");
    local_instance_publish(c, t, i);
}

/* Sends SIGKILL after the grace period. Only the first attempt is reported. */
static void kill_process(struct context *c, struct turn *t, struct local_instance *i)
{
    struct stop_policy stop = graceful_stop_policy(i->spec);

    assert(i->phase == PHASE_ENDING);
    lifecycle_signal(t, &i->id, SIGNAL_KILL);
    i->kill_us = t->now_us + LIFECYCLE_KILL_INTERVAL;
    if (i->killed)
        return;
    i->killed = true;
    local_instance_set_reason(i, "killed: it had not exited %u ms after signal %u",
                              (unsigned)stop.grace_ms, stop.signal);
    local_instance_publish(c, t, i);
    effect_log(t->out, LOG_WARN_, "instance %s of " BYTES_FMT " is " BYTES_FMT, ulid_text(&i->id).s,
               BYTES_ARG(i->spec->name), BYTES_ARG(buf_bytes(&i->reason)));
}

void lifecycle_tick(struct context *c, struct turn *t, struct local_instance *i)
{
    if (i->phase == PHASE_ENDING && i->signal_us && t->now_us >= i->signal_us) {
        catalog_set_draining(&c->catalog, &c->self, &i->id, /* on= */ false);
        if (!try_cancel_restart(c, t, i) && !request_drain_poll(t, i))
            send_stop_signal(t, i);
    }
    if (i->phase == PHASE_ENDING && t->now_us >= i->kill_us)
        kill_process(c, t, i);
    if (i->phase == PHASE_UP)
        health_probes_tick(c, t, i);
    if (i->state == INSTANCE_STATE_STOPPED) /* an intended stop is not an outage */
        uptime_deinit(&i->uptime);
    else
        uptime_record(&i->uptime, i->state == INSTANCE_STATE_RUNNING, t->now_us);
}

kith_time lifecycle_deadline(const struct local_instance *i)
{
    if (i->phase == PHASE_ENDING)
        return i->signal_us ? i->signal_us : i->kill_us;
    return i->phase == PHASE_UP ? health_probes_deadline(i) : KITH_NEVER;
}

/* ---- waiting for an image or a host path ---- */

void lifecycle_cancel_fetch(struct turn *t, struct local_instance *i)
{
    if (i->fetching != FETCHING)
        return;
    i->fetching = FETCHING_CANCELLED;
    lifecycle_signal(t, &i->id, SIGNAL_KILL);
}

/* Whether a start of either version would wait for the same things. */
static bool has_same_inputs(const struct service_spec *a, const struct service_spec *b)
{
    const struct container_spec *x = &a->container, *y = &b->container;
    bool same = bytes_equal(x->image, y->image) && bytes_equal(a->artifact.url, b->artifact.url) &&
                bytes_equal(a->artifact.sha256, b->artifact.sha256) && x->mounts_n == y->mounts_n &&
                x->volumes_n == y->volumes_n;

    for (uint32_t k = 0; same && k < x->mounts_n; k++)
        same = bytes_equal(x->mounts[k].host, y->mounts[k].host);
    for (uint32_t k = 0; same && k < x->volumes_n; k++)
        same = bytes_equal(x->volumes[k].host, y->volumes[k].host);
    return same;
}

void lifecycle_cancel_stale_fetch(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    const struct service_spec *spec = s ? target_spec(&c->catalog, s) : NULL;

    if (i->fetching == FETCHING && !i->on_fallback && spec &&
        !rolling_has_startable_version(c, t, s, i) && !has_same_inputs(spec, i->spec))
        lifecycle_cancel_fetch(t, i);
}
