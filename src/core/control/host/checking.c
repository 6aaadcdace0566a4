#include "core/control/host/checking.h"

#include "core/control/common/check_text.h"
#include "core/control/host/exits.h"
#include "core/control/host/launch.h"
#include "core/control/host/rebind.h"
#include "core/control/services/edges.h"
#include "core/control/services/progress.h"
#include "core/state/hash.h"
#include "lib/base/url.h"

#include <string.h>

/* Set in the numbers of startup and liveness checks, which never run at the same time and share i->liveness. */
#define LIVENESS_FLAG (UINT64_C(1) << 48)

static bool has_readiness(const struct local *i)
{
    return i->spec->check.kind != CHECK_KIND_NONE;
}

/* Returns the startup or liveness check, whichever applies now, or NULL. */
static const struct check_spec *get_liveness_spec(const struct local *i)
{
    return i->in_startup ? i->spec->startup : i->spec->liveness;
}

/* ---- instance state ---- */

static bool is_ready(const struct local *i)
{
    return !i->in_startup && (has_readiness(i) ? i->health.healthy : i->rebind != REBIND_LOST);
}

static bool awaits_dependency(const struct local *i)
{
    for (uint32_t k = 0; k < i->waits_n; k++) {
        if (edges_find_loss_policy(i->spec, i->waits[k]) == ON_LOSS_WAIT)
            return true;
    }
    return false;
}

static enum instance_state state_of(const struct local *i)
{
    if (is_ready(i))
        return awaits_dependency(i) || i->flap.damped ? INSTANCE_STATE_UNHEALTHY
                                                      : INSTANCE_STATE_RUNNING;
    return i->state == INSTANCE_STATE_STARTING ? INSTANCE_STATE_STARTING : INSTANCE_STATE_UNHEALTHY;
}

void checking_update_state(struct context *c, struct turn *t, struct local *i)
{
    i->state = state_of(i);
    local_write(c, t, i);
}

bool checking_is_excused(const struct local *i)
{
    return i->in_startup || i->flap.damped || awaits_dependency(i);
}

static bool has_passed_liveness(const struct local *i)
{
    return !i->in_startup && (!i->spec->liveness || i->liveness_passed);
}

/* Sets i->started_ok once the start has succeeded. Returns true on that transition only. */
static bool confirm_start(struct local *i, kith_time now_us)
{
    /* Without a readiness check, the process must stay up for min_up, and listen if its predecessor does. */
    bool healthy = has_readiness(i)
                       ? i->health.healthy && i->health.passes >= i->spec->check.pass
                       : now_us >= i->min_up_at_us && !listening_is_awaited(&i->listening);

    if (i->started_ok || !healthy || !has_passed_liveness(i))
        return false;
    i->started_ok = true;
    return true;
}

/* ---- beginning and end ---- */

static void begin_checks(struct local *i, kith_time now_us)
{
    i->health.salt = hash64(ulid_bytes(&i->id)) | 1;
    i->liveness.salt = i->health.salt + 2;
    i->liveness.number |= LIVENESS_FLAG;
    health_begin(&i->liveness, now_us);
    if (!i->in_startup)
        health_begin(&i->health, now_us);
    i->min_up_at_us = now_us + min_up_us(i->spec);
}

void checking_begin(struct local *i, kith_time now_us)
{
    i->in_startup = i->spec->startup != NULL;
    i->liveness_passed = false;
    i->reported_us = now_us;
    begin_checks(i, now_us);
    i->state = INSTANCE_STATE_STARTING;
    i->state = state_of(i);
}

void checking_resume(struct local *i, kith_time now_us)
{
    bool was_running = i->state == INSTANCE_STATE_RUNNING;

    if (!was_running && i->state != INSTANCE_STATE_UNHEALTHY) {
        checking_begin(i, now_us);
        return;
    }
    i->in_startup = false;
    i->liveness_passed = i->started_ok;
    begin_checks(i, now_us);
    i->health.healthy = was_running;
}

static void end_startup(struct local *i, kith_time now_us)
{
    i->in_startup = false;
    begin_checks(i, now_us);
}

void checking_on_new_spec(struct local *i, bool check_changed, kith_time now_us)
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
    if (has_readiness(i)) {
        i->listening = (struct listening){0};
    } else {
        i->flap = (struct flap){0};
        i->started_ok =
            i->started_ok || (has_passed_liveness(i) && !listening_is_awaited(&i->listening));
    }
    i->state = state_of(i);
}

void checking_end(struct local *i)
{
    health_end(&i->health);
    health_end(&i->liveness);
    i->listening = (struct listening){0};
    i->flap = (struct flap){0};
}

void checking_pause(struct local *i, bool paused, kith_time now_us)
{
    i->paused = paused;
    i->health.pending = i->liveness.pending = false;
    health_expedite(&i->health, now_us);
    health_expedite(&i->liveness, now_us);
}

/* ---- results ---- */

/* Records why a starting instance is not healthy. The row is written only after a delay, and only for a new reason. */
static void report_failing(struct context *c, struct turn *t, struct local *i, struct bytes why)
{
    local_set_reason(i, "not %s yet: " BYTES_FMT, i->in_startup ? "started up" : "healthy",
                     BYTES_ARG(why));
    uint64_t hash = hash64(buf_bytes(&i->reason));

    if ((i->fails && hash == i->reported_hash) ||
        t->now_us < i->reported_us + (i->fails ? CHECKING_REPORT_AGAIN : CHECKING_REPORT_FIRST))
        return;
    i->reported_hash = hash;
    i->reported_us = t->now_us;
    i->fails = i->in_startup ? i->liveness.fails : i->health.fails;
    local_write(c, t, i);
}

static bool is_other_serving(const struct context *c, const struct local *i)
{
    const struct instance *other;

    INSTANCES_FOREACH (other, service_instances(catalog_get(&c->catalog, &i->service))) {
        if (!ulid_equal(instance_id(other), &i->id) && instance_is_serving(&c->catalog, other))
            return true;
    }
    return false;
}

static void set_readiness_reason(struct local *i, struct bytes output)
{
    const char *flaps = flap_is_flapping(&i->flap) ? " (flapping)" : "";

    if (!i->health.healthy)
        local_set_reason(i, "unhealthy%s: " BYTES_FMT, flaps, BYTES_ARG(output));
    else if (i->flap.damped)
        local_set_reason(
            i, "it is flapping, and gets traffic again once it has been healthy for %u checks",
            flap_damping_checks(&i->flap));
    else if (awaits_dependency(i))
        local_set_reason(i, "passes its check, and waits for " BYTES_FMT, BYTES_ARG(i->waits[0]));
    else
        local_set_reason(i, "healthy%s: " BYTES_FMT, flaps, BYTES_ARG(output));
}

static bool apply_readiness(struct context *c, struct turn *t, struct local *i,
                            const struct event_checked *e)
{
    bool starting = i->state == INSTANCE_STATE_STARTING, was_healthy = i->health.healthy;
    struct flap before = i->flap;
    bool changed =
        health_apply_result(&i->health, &i->spec->check, e->number, e->ok, starting, t->now_us);

    if (starting && health_is_overdue(&i->health, &i->spec->check, t->now_us)) {
        i->state = INSTANCE_STATE_UNHEALTHY;
        changed = true;
    }
    flap_record_check(&i->flap, was_healthy, i->health.healthy);
    i->flap.damped = i->flap.damped && is_other_serving(c, i);
    changed = changed || before.damped != i->flap.damped ||
              flap_is_flapping(&before) != flap_is_flapping(&i->flap);
    if (changed)
        set_readiness_reason(i, e->text);
    if (confirm_start(i, t->now_us) || changed) {
        checking_update_state(c, t, i);
        return true;
    }
    if (starting && !e->ok)
        report_failing(c, t, i, e->text);
    return starting && !e->ok;
}

static bool has_failed(const struct local *i)
{
    return i->liveness.fails && i->liveness.fails >= get_liveness_spec(i)->fail;
}

static bool apply_startup(struct context *c, struct turn *t, struct local *i,
                          const struct event_checked *e)
{
    if (i->liveness.healthy) {
        end_startup(i, t->now_us);
        i->fails = 0;
        local_set_reason(i, "started up: " BYTES_FMT, BYTES_ARG(e->text));
        checking_update_state(c, t, i);
    } else if (has_failed(i)) {
        exits_on_check_failed(c, t, i, e->text);
    } else if (!e->ok) {
        report_failing(c, t, i, e->text);
    }
    return true;
}

/* Whether liveness failures count: a check has passed, or min_up has elapsed. */
static bool is_past_start(const struct local *i, kith_time now_us)
{
    return i->spec->startup || i->liveness_passed ||
           (has_readiness(i) ? i->state != INSTANCE_STATE_STARTING : now_us >= i->min_up_at_us);
}

static bool apply_liveness(struct context *c, struct turn *t, struct local *i,
                           const struct event_checked *e)
{
    i->liveness_passed = i->liveness_passed || e->ok;
    if (!is_past_start(i, t->now_us) ||
        (!i->liveness_passed &&
         t->now_us < i->liveness.began_us + i->spec->liveness->start_period_ms * KITH_MS))
        i->liveness.fails = 0;
    if (has_failed(i))
        exits_on_check_failed(c, t, i, e->text);
    else if (confirm_start(i, t->now_us))
        local_write(c, t, i);
    else
        return false;
    return true;
}

static void record_result(struct context *c, const struct turn *t, struct local *i,
                          enum check_role role, const struct event_checked *e)
{
    uint64_t took_us = e->took_us > 0 ? (uint64_t)e->took_us : 0;

    if (e->ok)
        c->counts.checks_passed++;
    else
        c->counts.checks_failed++;
    i->metrics.checks++;
    i->metrics.passed += e->ok;
    i->metrics.took_us += took_us;
    check_log_add(&i->results, &(struct check_record){.at_ms = t->wall_us / KITH_MS,
                                                      .role = role,
                                                      .ok = e->ok,
                                                      .took_us = took_us,
                                                      .output = e->text});
}

/* NULL: the service no longer has the check. */
static const struct check_spec *check_of(const struct local *i, const struct event_checked *e)
{
    return !i->spec ? NULL : e->number & LIVENESS_FLAG ? get_liveness_spec(i) : &i->spec->check;
}

struct bytes checking_redact(const struct local *i, const struct event_checked *e,
                             struct arena *mem)
{
    const struct check_spec *spec = check_of(i, e);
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
static struct bytes public_text(struct bytes text)
{
    bool by_network =
        bytes_starts(text, bytes_str("GET ")) || bytes_starts(text, bytes_str("connect "));

    return by_network ? text : check_text_result(text, 1);
}

bool checking_on_result(struct context *c, struct turn *t, struct local *i,
                        const struct event_checked *e)
{
    const struct health *h = e->number & LIVENESS_FLAG ? &i->liveness : &i->health;
    struct event_checked result = *e;

    if (i->phase != PHASE_UP || i->paused || !h->pending || h->number != e->number)
        return false;
    result.text = public_text(e->text);
    if (h == &i->health) {
        record_result(c, t, i, CHECK_ROLE_READINESS, e);
        return has_readiness(i) && apply_readiness(c, t, i, &result);
    }
    if (!get_liveness_spec(i))
        return false; /* the service no longer has this check */
    record_result(c, t, i, i->in_startup ? CHECK_ROLE_STARTUP : CHECK_ROLE_LIVENESS, e);
    (void)health_apply_result(&i->liveness, get_liveness_spec(i), e->number, e->ok,
                              /* starting= */ false, t->now_us);
    return i->in_startup ? apply_startup(c, t, i, &result) : apply_liveness(c, t, i, &result);
}

/* ---- running checks ---- */

static uint16_t port_of(const struct local *i, const struct check_spec *spec)
{
    const struct bound_port *p = launch_find_port(i, spec->port);

    if (p)
        return p->port;
    return i->ports_n ? i->ports[0].port : 0;
}

static void start_check_if_due(struct context *c, struct turn *t, struct local *i, struct health *h,
                               const struct check_spec *spec)
{
    uint64_t number = health_start_check(h, spec, t->now_us);

    if (!number)
        return;
    struct arena mem = {0};
    struct values v = {.catalog = &c->catalog,
                       .mesh = c->mesh,
                       .mesh_ipv4 = launch_get_values(c, i).mesh_ipv4,
                       .service = i->spec->name,
                       .addr = rebind_bound_addr(c, i),
                       .ports = i->ports,
                       .ports_n = i->ports_n,
                       .instance = i->id,
                       .slot = i->slot};
    struct bytes *argv = arena_array(&mem, spec->argv_n, sizeof(*argv));

    for (uint32_t k = 0; k < spec->argv_n; k++)
        argv[k] = values_resolve(&v, spec->argv[k], &mem);
    v.bus = &c->bus; /* for the path only: all users of a host can read a command line */
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CHECK,
                            .check = {.instance = i->id,
                                      .number = number,
                                      .kind = spec->kind,
                                      .addr = rebind_local_addr(c, i),
                                      .port = port_of(i, spec),
                                      .path = values_resolve(&v, spec->path, &mem),
                                      .argv = argv,
                                      .argv_n = spec->argv_n,
                                      .env = i->run.env,
                                      .env_n = i->run.env_n,
                                      .user = i->spec->user,
                                      .timeout_ms = health_timeout_ms(spec)},
                        });
    arena_deinit(&mem);
}

void checking_tick(struct context *c, struct turn *t, struct local *i)
{
    if (i->paused)
        return;
    if (has_readiness(i))
        start_check_if_due(c, t, i, &i->health, &i->spec->check);
    if (get_liveness_spec(i))
        start_check_if_due(c, t, i, &i->liveness, get_liveness_spec(i));
    if (i->flap.damped && !is_other_serving(c, i)) {
        i->flap.damped = false;
        local_set_reason(i, "healthy: it is flapping, but no other instance is serving");
        checking_update_state(c, t, i);
    }
    listening_tick(c, t, i);
    if (!has_readiness(i) && confirm_start(i, t->now_us))
        local_write(c, t, i);
}

kith_time checking_deadline(const struct local *i)
{
    kith_time at_us = get_liveness_spec(i) ? health_deadline(&i->liveness) : KITH_NEVER;

    if (i->paused)
        return KITH_NEVER;
    if (has_readiness(i))
        return kith_time_min(at_us, health_deadline(&i->health));
    if (listening_is_awaited(&i->listening))
        return kith_time_min(at_us, i->listening.next_us);
    return !i->started_ok && has_passed_liveness(i) ? kith_time_min(at_us, i->min_up_at_us) : at_us;
}

uint64_t checking_run_now(struct context *c, struct turn *t, struct local *i, bool *ret_shared)
{
    uint64_t before = i->health.number;

    health_expedite(&i->health, t->now_us);
    start_check_if_due(c, t, i, &i->health, &i->spec->check);
    *ret_shared = i->health.number == before;
    return i->health.number;
}
