#include "core/control/host/health_probes.h"

#include "core/control/common/check_text.h"
#include "core/control/host/exit_policy.h"
#include "core/control/host/launch.h"
#include "core/control/host/rebind.h"
#include "core/control/services/check_timing.h"
#include "core/control/services/edges.h"
#include "core/control/services/progress.h"
#include "core/state/hash.h"
#include "lib/base/url.h"

#include <string.h>

/* Set in the numbers of startup and liveness checks, which never run at the same time and share i->liveness. */
#define LIVENESS_FLAG (UINT64_C(1) << 48)

static bool has_readiness_check(const struct local_instance *i)
{
    return i->spec->check.kind != CHECK_KIND_NONE;
}

/* Returns the startup or liveness check, whichever applies now, or NULL. */
static const struct check_spec *get_liveness_spec(const struct local_instance *i)
{
    return i->in_startup ? i->spec->startup : i->spec->liveness;
}

/* ---- instance state ---- */

static bool is_ready(const struct local_instance *i)
{
    return !i->in_startup && !i->listening.gates && !i->listening.reported &&
           !route_wait_is_active(&i->routing) &&
           (has_readiness_check(i) ? i->health.healthy : i->rebind != REBIND_LOST);
}

static bool awaits_dependency(const struct local_instance *i)
{
    for (uint32_t k = 0; k < i->waits_for_n; k++) {
        if (edges_find_loss_policy(i->spec, i->waits_for[k]) == ON_LOSS_WAIT)
            return true;
    }
    return false;
}

static enum instance_state compute_state(const struct local_instance *i)
{
    if (is_ready(i) && !i->lease.frozen)
        return awaits_dependency(i) || i->flap.damped ? INSTANCE_STATE_UNHEALTHY
                                                      : INSTANCE_STATE_RUNNING;
    return i->state == INSTANCE_STATE_STARTING ? INSTANCE_STATE_STARTING : INSTANCE_STATE_UNHEALTHY;
}

void health_probes_update_state(struct context *c, struct turn *t, struct local_instance *i)
{
    i->state = compute_state(i);
    local_instance_publish(c, t, i);
}

bool health_probes_is_gated(const struct local_instance *i)
{
    return i->in_startup || i->flap.damped || awaits_dependency(i) ||
           route_wait_is_active(&i->routing);
}

static bool has_passed_liveness(const struct local_instance *i)
{
    return !i->in_startup && (!i->spec->liveness || i->liveness_passed);
}

static bool awaits_listener(const struct local_instance *i)
{
    return listen_wait_is_active(&i->listening) || route_wait_is_active(&i->routing);
}

/* Sets i->started_ok once the start has succeeded. Returns true on that transition only. */
static bool confirm_start(struct local_instance *i, kith_time now_us)
{
    /* Without a readiness check, the process must stay up for min_up, and listen if its predecessor does. */
    bool healthy = has_readiness_check(i)
                       ? i->health.healthy && i->health.passes >= i->spec->check.success_threshold
                       : now_us >= i->min_up_at_us && !listen_wait_is_active(&i->listening);

    if (i->started_ok || !healthy || !has_passed_liveness(i) || route_wait_is_active(&i->routing))
        return false;
    i->started_ok = true;
    i->healthy_spec = i->spec_id;
    return true;
}

void health_probes_on_routable(struct context *c, struct turn *t, struct local_instance *i)
{
    (void)confirm_start(i, t->now_us);
    health_probes_update_state(c, t, i);
}

/* ---- beginning and end ---- */

static void begin_checks(struct local_instance *i, kith_time now_us)
{
    i->health.jitter_seed = hash64(ulid_bytes(&i->id)) | 1;
    i->liveness.jitter_seed = i->health.jitter_seed + 2;
    i->liveness.check_number |= LIVENESS_FLAG;
    health_begin(&i->liveness, now_us);
    if (!i->in_startup)
        health_begin(&i->health, now_us);
    i->min_up_at_us = now_us + min_up_us(i->spec);
}

static void delay_like_docker(struct local_instance *i, kith_time now_us)
{
    kith_time delay_us = check_timing_delay_us(i->spec, now_us - i->health.began_us);

    i->docker_timing = delay_us > 0;
    if (i->docker_timing)
        i->health.next_us = now_us + delay_us;
}

void health_probes_begin(struct local_instance *i, kith_time now_us)
{
    i->in_startup = i->spec->startup != NULL;
    i->liveness_passed = false;
    i->reported_us = now_us;
    begin_checks(i, now_us);
    delay_like_docker(i, now_us);
    i->state = INSTANCE_STATE_STARTING;
    i->state = compute_state(i);
}

void health_probes_resume(struct local_instance *i, kith_time now_us)
{
    bool was_running = i->state == INSTANCE_STATE_RUNNING;

    if (!was_running && i->state != INSTANCE_STATE_UNHEALTHY) {
        health_probes_begin(i, now_us);
        return;
    }
    i->in_startup = false;
    i->liveness_passed = i->started_ok;
    begin_checks(i, now_us);
    i->health.healthy = was_running;
}

static void end_startup(struct local_instance *i, kith_time now_us)
{
    i->in_startup = false;
    begin_checks(i, now_us);
}

void health_probes_on_new_spec(struct local_instance *i, bool check_changed, kith_time now_us)
{
    if (i->in_startup && !i->spec->startup)
        end_startup(i, now_us);
    if (i->state == INSTANCE_STATE_RUNNING) /* even if the readiness check is new */
        i->health.healthy = true;
    if (check_changed) {
        i->started_ok = i->liveness_passed = false;
        health_reset_counts(&i->health, now_us);
        health_reset_counts(&i->liveness, now_us);
    }
    if (has_readiness_check(i)) {
        i->listening = (struct listen_wait){0};
    } else {
        i->flap = (struct flap_state){0};
        i->started_ok = i->started_ok || (has_passed_liveness(i) && !awaits_listener(i));
    }
    i->state = compute_state(i);
}

void health_probes_end(struct local_instance *i)
{
    health_end(&i->health);
    health_end(&i->liveness);
    i->routing = (struct route_wait){0};
    i->listening = (struct listen_wait){0};
    i->flap = (struct flap_state){0};
}

void health_probes_pause(struct local_instance *i, bool paused, kith_time now_us)
{
    i->paused = paused;
    i->health.in_flight = i->liveness.in_flight = false;
    health_expedite(&i->health, now_us);
    health_expedite(&i->liveness, now_us);
}

/* ---- results ---- */

/* Records why a starting instance is not healthy. The row is written only after a delay, and only for a new reason. */
static void report_failing(struct context *c, struct turn *t, struct local_instance *i,
                           struct bytes why)
{
    if (i->routing.on_loopback) /* that is the more useful reason */
        return;
    local_instance_set_reason(i, "not %s yet: " BYTES_FMT, i->in_startup ? "started up" : "healthy",
                              BYTES_ARG(why));
    uint64_t hash = hash64(buf_bytes(&i->reason));

    if ((i->failed_checks && hash == i->reported_hash) ||
        t->now_us <
            i->reported_us + (i->failed_checks ? HEALTH_REASON_INTERVAL : HEALTH_REASON_DELAY))
        return;
    i->reported_hash = hash;
    i->reported_us = t->now_us;
    i->failed_checks = i->in_startup ? i->liveness.fails : i->health.fails;
    local_instance_publish(c, t, i);
}

static bool has_other_serving_instance(const struct context *c, const struct local_instance *i)
{
    const struct instance *other;

    INSTANCES_FOREACH (other, service_instances(catalog_get(&c->catalog, &i->service))) {
        if (!ulid_equal(instance_id(other), &i->id) && instance_is_serving(&c->catalog, other))
            return true;
    }
    return false;
}

static void set_readiness_reason(struct local_instance *i, struct bytes output)
{
    const char *flap_suffix = flap_is_flapping(&i->flap) ? " (flapping)" : "";

    if (!i->health.healthy)
        local_instance_set_reason(i, "unhealthy%s: " BYTES_FMT, flap_suffix, BYTES_ARG(output));
    else if (route_wait_is_active(&i->routing))
        route_wait_set_reason(i);
    else if (i->flap.damped)
        local_instance_set_reason(
            i, "it is flapping, and gets traffic again once it has been healthy for %u checks",
            flap_damping_checks(&i->flap));
    else if (awaits_dependency(i))
        local_instance_set_reason(i, "passes its check, and waits for " BYTES_FMT,
                                  BYTES_ARG(i->waits_for[0]));
    else
        local_instance_set_reason(i, "healthy%s: " BYTES_FMT, flap_suffix, BYTES_ARG(output));
}

static bool apply_readiness(struct context *c, struct turn *t, struct local_instance *i,
                            const struct event_checked *e)
{
    bool starting = i->state == INSTANCE_STATE_STARTING, was_healthy = i->health.healthy;
    struct flap_state before = i->flap;
    bool changed =
        health_apply_result(&i->health, &i->spec->check, e->number, e->ok, starting, t->now_us);

    i->listening = (struct listen_wait){0}; /* it only holds back the first check */
    if (e->ok && route_wait_is_active(&i->routing))
        i->routing.next_us = t->now_us;
    if (starting && !e->ok && i->docker_timing)
        delay_like_docker(i, t->now_us);
    if (starting && health_is_overdue(&i->health, &i->spec->check, t->now_us)) {
        i->state = INSTANCE_STATE_UNHEALTHY;
        changed = true;
    }
    flap_record_check(&i->flap, was_healthy, i->health.healthy);
    i->flap.damped = i->flap.damped && has_other_serving_instance(c, i);
    changed = changed || before.damped != i->flap.damped ||
              flap_is_flapping(&before) != flap_is_flapping(&i->flap);
    if (changed)
        set_readiness_reason(i, e->text);
    if (confirm_start(i, t->now_us) || changed) {
        health_probes_update_state(c, t, i);
        return true;
    }
    if (starting && !e->ok)
        report_failing(c, t, i, e->text);
    return starting && !e->ok;
}

static bool is_at_failure_threshold(const struct local_instance *i)
{
    return i->liveness.fails && i->liveness.fails >= get_liveness_spec(i)->failure_threshold;
}

static bool apply_startup(struct context *c, struct turn *t, struct local_instance *i,
                          const struct event_checked *e)
{
    if (i->liveness.healthy) {
        end_startup(i, t->now_us);
        i->failed_checks = 0;
        local_instance_set_reason(i, "started up: " BYTES_FMT, BYTES_ARG(e->text));
        health_probes_update_state(c, t, i);
    } else if (is_at_failure_threshold(i)) {
        exit_policy_on_check_failed(c, t, i, e->text);
    } else if (!e->ok) {
        report_failing(c, t, i, e->text);
    }
    return true;
}

/* Whether liveness failures count: a check has passed, or min_up has elapsed. */
static bool is_past_start(const struct local_instance *i, kith_time now_us)
{
    return i->spec->startup || i->liveness_passed ||
           (has_readiness_check(i) ? i->state != INSTANCE_STATE_STARTING
                                   : now_us >= i->min_up_at_us);
}

static bool apply_liveness(struct context *c, struct turn *t, struct local_instance *i,
                           const struct event_checked *e)
{
    i->liveness_passed = i->liveness_passed || e->ok;
    if (!is_past_start(i, t->now_us) ||
        (!i->liveness_passed &&
         t->now_us < i->liveness.began_us + i->spec->liveness->start_period_ms * KITH_MS))
        i->liveness.fails = 0;
    if (is_at_failure_threshold(i))
        exit_policy_on_check_failed(c, t, i, e->text);
    else if (confirm_start(i, t->now_us))
        local_instance_publish(c, t, i);
    else
        return false;
    return true;
}

static void record_result(struct context *c, const struct turn *t, struct local_instance *i,
                          enum check_role role, const struct event_checked *e)
{
    uint64_t took_us = e->duration_us > 0 ? (uint64_t)e->duration_us : 0;

    if (e->ok)
        c->counters.checks_passed++;
    else
        c->counters.checks_failed++;
    i->metrics.checks++;
    i->metrics.checks_passed += e->ok;
    i->metrics.check_time_us += took_us;
    check_log_add(&i->check_log, &(struct check_record){.at_ms = t->wall_us / KITH_MS,
                                                        .role = role,
                                                        .ok = e->ok,
                                                        .duration_us = took_us,
                                                        .output = e->text});
}

/* NULL: the service no longer has the check. */
static const struct check_spec *find_check_spec(const struct local_instance *i,
                                                const struct event_checked *e)
{
    return !i->spec ? NULL : e->number & LIVENESS_FLAG ? get_liveness_spec(i) : &i->spec->check;
}

struct bytes health_probes_redact(const struct local_instance *i, const struct event_checked *e,
                                  struct arena *mem)
{
    const struct check_spec *spec = find_check_spec(i, e);
    const struct bytes get = bytes_str("GET ");

    if (!bytes_starts(e->text, get) || !spec || spec->kind != CHECK_KIND_HTTP)
        return e->text;
    const uint8_t *end = e->text.data + e->text.len;
    const uint8_t *rest = memchr(e->text.data + get.len, ' ', e->text.len - get.len);
    struct bytes path = url_redact(spec->path, mem);

    rest = rest ? rest - (rest[-1] == ':') : end;
    return bytes_str(arena_printf(mem, "GET " BYTES_FMT BYTES_FMT, BYTES_ARG(path),
                                  BYTES_ARG(bytes_of(rest, (size_t)(end - rest)))));
}

/* Returns the part of the output that may go into the instance's row. The kind of check is inferred from the text,
 * since the check may have been replaced while it ran. */
static struct bytes get_public_output(struct bytes text)
{
    bool is_network_check = bytes_starts(text, bytes_str("GET ")) ||
                            bytes_starts(text, bytes_str("connect ")) ||
                            bytes_starts(text, bytes_str("gRPC "));

    return is_network_check ? text : check_text_result(text, 1);
}

bool health_probes_on_result(struct context *c, struct turn *t, struct local_instance *i,
                             const struct event_checked *e)
{
    const struct health_tracker *h = e->number & LIVENESS_FLAG ? &i->liveness : &i->health;
    struct event_checked result = *e;

    if (i->phase != PHASE_UP || i->paused || i->lease.frozen || !h->in_flight ||
        h->check_number != e->number)
        return false;
    result.text = get_public_output(e->text);
    if (h == &i->health) {
        record_result(c, t, i, CHECK_ROLE_READINESS, e);
        return has_readiness_check(i) && apply_readiness(c, t, i, &result);
    }
    if (!get_liveness_spec(i))
        return false; /* the service no longer has this check */
    record_result(c, t, i, i->in_startup ? CHECK_ROLE_STARTUP : CHECK_ROLE_LIVENESS, e);
    (void)health_apply_result(&i->liveness, get_liveness_spec(i), e->number, e->ok,
                              /* starting= */ false, t->now_us);
    return i->in_startup ? apply_startup(c, t, i, &result) : apply_liveness(c, t, i, &result);
}

/* ---- running checks ---- */

static uint16_t find_check_port(const struct local_instance *i, const struct check_spec *spec)
{
    const struct bound_port *p = launch_find_port(i, spec->port);

    if (p)
        return p->port;
    return i->ports_n ? i->ports[0].port : 0;
}

/* A gRPC check runs like that of a registration. Returns NULL for other checks. */
static const struct check_plan *make_grpc_plan(const struct context *c,
                                               const struct local_instance *i,
                                               const struct check_spec *spec, struct arena *mem)
{
    if (!spec->grpc)
        return NULL;
    struct check_plan *plan = arena_alloc(mem, sizeof(*plan));
    struct buf target = {0};

    hostport_print(&target, rebind_local_addr(c, i), find_check_port(i, spec));
    if (spec->grpc->service.len)
        buf_printf(&target, "/" BYTES_FMT, BYTES_ARG(spec->grpc->service));
    /* No certificate names the address of an instance. */
    *plan = (struct check_plan){.kind = CHECK_PLAN_KIND_GRPC,
                                .target = arena_bytes(mem, buf_bytes(&target)),
                                .tls = spec->grpc->tls,
                                .tls_skip_verify = true};
    buf_deinit(&target);
    return plan;
}

static void start_check_if_due(struct context *c, struct turn *t, struct local_instance *i,
                               struct health_tracker *h, const struct check_spec *spec)
{
    uint64_t number = health_start_check(h, spec, t->now_us);

    if (!number)
        return;
    struct arena mem = {0};
    struct spec_vars v = {.catalog = &c->catalog,
                          .mesh = c->mesh_addrs,
                          .mesh_ipv4 = launch_get_values(c, i).mesh_ipv4,
                          .service = i->spec->name,
                          .spec = i->spec,
                          .addr = rebind_bound_addr(c, i),
                          .ports = i->ports,
                          .ports_n = i->ports_n,
                          .instance = i->id,
                          .slot = i->slot};
    struct bytes *argv = arena_array(&mem, spec->argv_n, sizeof(*argv));

    for (uint32_t k = 0; k < spec->argv_n; k++)
        argv[k] = spec_vars_expand(&v, spec->argv[k], &mem);
    v.bus_key = &c->bus_key; /* for the path only: all users of a host can read a command line */
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CHECK,
                            .check = {.instance = i->id,
                                      .number = number,
                                      .kind = spec->kind,
                                      .addr = rebind_local_addr(c, i),
                                      .port = find_check_port(i, spec),
                                      .path = spec_vars_expand(&v, spec->path, &mem),
                                      .argv = argv,
                                      .argv_n = spec->argv_n,
                                      .env = i->launch.env,
                                      .env_n = i->launch.env_n,
                                      .user = i->spec->user,
                                      .plan = make_grpc_plan(c, i, spec, &mem),
                                      .timeout_ms = health_timeout_ms(spec)},
                        });
    arena_deinit(&mem);
}

void health_probes_tick(struct context *c, struct turn *t, struct local_instance *i)
{
    if (i->paused || i->lease.frozen)
        return;
    if (has_readiness_check(i))
        start_check_if_due(c, t, i, &i->health, &i->spec->check);
    if (get_liveness_spec(i))
        start_check_if_due(c, t, i, &i->liveness, get_liveness_spec(i));
    if (i->flap.damped && !has_other_serving_instance(c, i)) {
        i->flap.damped = false;
        local_instance_set_reason(i, "healthy: it is flapping, but no other instance is serving");
        health_probes_update_state(c, t, i);
    }
    listen_wait_tick(c, t, i);
    route_wait_tick(c, t, i);
    if (!has_readiness_check(i) && confirm_start(i, t->now_us))
        local_instance_publish(c, t, i);
}

kith_time health_probes_deadline(const struct local_instance *i)
{
    kith_time at_us = get_liveness_spec(i) ? health_deadline(&i->liveness) : KITH_NEVER;

    if (i->paused || i->lease.frozen)
        return KITH_NEVER;
    if (listen_wait_is_active(&i->listening))
        at_us = kith_time_min(at_us, i->listening.next_us);
    if (route_wait_is_active(&i->routing))
        at_us = kith_time_min(at_us, i->routing.next_us);
    if (has_readiness_check(i))
        return kith_time_min(at_us, health_deadline(&i->health));
    if (awaits_listener(i))
        return at_us;
    return !i->started_ok && has_passed_liveness(i) ? kith_time_min(at_us, i->min_up_at_us) : at_us;
}

uint64_t health_probes_run_now(struct context *c, struct turn *t, struct local_instance *i,
                               bool *ret_shared)
{
    uint64_t before = i->health.check_number;

    health_expedite(&i->health, t->now_us);
    start_check_if_due(c, t, i, &i->health, &i->spec->check);
    *ret_shared = i->health.check_number == before;
    return i->health.check_number;
}
