#include "core/control/scaling/autoscaler.h"

#include "core/control/alerts/alert_inputs.h"
#include "core/control/catalog/transition.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/command.h"
#include "core/control/common/context.h"
#include "core/control/placement/coordinator.h"
#include "lib/base/duration.h"
#include "lib/base/mem.h"

#include <string.h>

#define AUTHOR "scaling"
#define MIB    (UINT64_C(1) << 20)

void autoscaler_deinit(struct autoscaler *s)
{
    demand_deinit(&s->demand);
    mem_free(s->items);
    *s = (struct autoscaler){0};
}

const struct scaled_service *autoscaler_find(const struct autoscaler *s, const struct ulid *service)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (ulid_equal(&s->items[i].service, service))
            return &s->items[i];
    }
    return NULL;
}

/* ---- metrics ---- */

uint32_t autoscaler_collect_metrics(const struct autoscaler *s, const struct context *c,
                                    kith_time now_us, struct metric_value *ret, struct arena *mem)
{
    const struct service *service;
    uint32_t n = 0;

    if (!s->demand.count)
        return 0;
    SERVICES_FOREACH(service, &c->catalog)
    {
        uint64_t load;
        bool slow;

        if (n == AUTOSCALER_SERVICES_MAX)
            break;
        if (demand_scale_spec(&c->catalog, service) &&
            demand_total(&s->demand, &service->id, now_us, &load, &slow))
            ret[n++] = (struct metric_value){
                .series = bytes_str(arena_printf(mem, "service/" BYTES_FMT "/demand",
                                                 BYTES_ARG(service->row.name))),
                .value = load,
                .unit = METRIC_UNIT_COUNT};
    }
    return n;
}

/* Returns the daemon's load forecast, or 0 if there is none. */
static uint64_t read_forecast(const struct alert_inputs *facts, struct bytes name)
{
    struct arena mem = {0};
    const char *series = arena_printf(&mem, "service/" BYTES_FMT "/expected", BYTES_ARG(name));
    uint64_t ret = 0;

    for (uint32_t i = 0; i < facts->samples_n; i++) {
        if (bytes_equal_str(facts->samples[i].series, series) &&
            facts->samples[i].value != METRIC_UNKNOWN)
            ret = facts->samples[i].value;
    }
    arena_deinit(&mem);
    return ret;
}

/* ---- messages ---- */

static void print_load(struct buf *out, uint64_t thousandths)
{
    buf_printf(out, "%llu.%llu", (unsigned long long)(thousandths / 1000),
               (unsigned long long)(thousandths % 1000 / 100));
}

static void print_idle_timeout(struct buf *out, const struct scaled_service *s, const char *work)
{
    kith_time idle_us = scale_pick_idle_timeout(&s->history.gaps);

    if (idle_us == KITH_NEVER) {
        buf_printf(out, "; stopping it between %ss would cost more than keeping it running", work);
        return;
    }
    buf_str(out, "; it stops after ");
    duration_print(out, idle_us);
    buf_printf(out, " without a %s", work);
    if (s->history.gaps.count >= SCALE_GAPS_REQUIRED)
        buf_printf(out, ", the cheapest timeout for its last %u idle periods",
                   s->history.gaps.count);
}

void autoscaler_print(struct buf *out, const struct scaled_service *s,
                      const struct scale_spec *spec)
{
    const struct scale_decision *d = &s->decision;

    buf_str(out, spec->metric == SCALE_BY_QUEUE ? "jobs for " : "load for ");
    print_load(out, s->load.now);
    buf_str(out, " instances now");
    if (d->smoothed_load / 100 != s->load.now / 100) {
        buf_str(out, ", ");
        print_load(out, d->smoothed_load);
        buf_str(out, " over the last minute");
    }
    if (s->load.expected > s->load.now) {
        buf_str(out, ", at most ");
        print_load(out, s->load.expected);
        buf_str(out, " expected in the next minutes");
    }
    if (d->why == SCALE_GROWS_LATENCY)
        buf_str(out, ", and it misses its latency objective");
    buf_printf(out, ": %u wanted", d->desired_count);
    if (d->desired_count > spec->max)
        buf_printf(out, ", but scale.max is %u", spec->max);
    else if (d->desired_count < spec->min)
        buf_printf(out, ", but scale.min is %u", spec->min);
    if (!spec->min)
        print_idle_timeout(out, s, spec->metric == SCALE_BY_QUEUE ? "job" : "call");
    if (d->why == SCALE_RATE_LIMITED)
        buf_printf(out, "; it does not scale down, since it scaled up and down %u times a day",
                   SCALE_REVERSALS_PER_DAY);
}

static void print_size(struct buf *out, const struct instance_size *size)
{
    if (size->cpu_millis)
        buf_printf(out, "%llu.%02llu CPUs", (unsigned long long)(size->cpu_millis / 1000),
                   (unsigned long long)(size->cpu_millis % 1000 / 10));
    if (size->memory_bytes)
        buf_printf(out, "%s%llu MiB", size->cpu_millis ? " and " : "",
                   (unsigned long long)((size->memory_bytes + MIB - 1) / MIB));
    if (!size->cpu_millis && !size->memory_bytes)
        buf_str(out, "nothing");
}

void autoscaler_print_size(struct buf *out, const struct scaled_service *s,
                           const struct service_spec *spec)
{
    const struct instance_size current = {spec->resources.cpu_millis, spec->resources.memory_bytes};

    buf_str(out, "each instance reserves ");
    print_size(out, &current);
    if (!s || (!s->needs.cpu_millis && !s->needs.memory_bytes)) {
        buf_str(out, "; a recommendation is available after a day");
        return;
    }
    buf_str(out, ", and needs ");
    print_size(out, &s->needs);
    buf_str(out, " based on the last 7 days");
}

/* ---- deciding ---- */

static struct scaled_service *find_or_add_service(struct autoscaler *s, const struct ulid *service)
{
    struct scaled_service *found = (struct scaled_service *)(uintptr_t)autoscaler_find(s, service);

    if (found || s->count == AUTOSCALER_SERVICES_MAX)
        return found;
    if (!s->items)
        s->items = mem_alloc(AUTOSCALER_SERVICES_MAX * sizeof(*s->items));
    s->items[s->count] = (struct scaled_service){.service = *service};
    return &s->items[s->count++];
}

/* Uses the same path as a user's command, so that the change and its reason are recorded. */
static void submit_change(struct control *c, struct turn *t, const struct change *request)
{
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_NODE, .name = bytes_str(AUTHOR)}};
    struct buf payload = {0};

    change_encode(&payload, request);
    in.payload = buf_bytes(&payload);
    command_change(c, t, &in);
    buf_deinit(&payload);
}

static void submit_scale(struct control *c, struct turn *t, const struct service *s,
                         const struct scaled_service *tracked, const struct scale_spec *spec)
{
    struct buf why = {0};

    autoscaler_print(&why, tracked, spec);
    submit_change(c, t,
                  &(struct change){.kind = COMMAND_KIND_SCALE,
                                   .service = s->row.name,
                                   .cause = version_command(t->state, &s->id, &s->row.spec),
                                   .count = tracked->decision.count,
                                   .why = buf_bytes(&why)});
    buf_deinit(&why);
}

/* Resizes no sooner than a day after the last version was applied. A refused resize is retried after an hour. */
static void maybe_resize(struct autoscaler *scaling, struct control *c, const struct context *ctx,
                         struct turn *t, const struct service *s, struct scaled_service *tracked)
{
    const struct service_spec *spec = target_spec(&ctx->catalog, s);
    struct instance_size to;

    if (s->transition || !vertical_scale_is_enabled(&spec->scale))
        return;
    tracked->needs = demand_max_needs(&scaling->demand, &s->id);
    if (t->wall_us / KITH_MS - ulid_ms(&s->row.spec) < VERTICAL_SCALE_INTERVAL_MS ||
        (tracked->resized_us && t->now_us - tracked->resized_us < KITH_HOUR) ||
        !vertical_scale_recommend(spec, &tracked->needs, &to))
        return;
    tracked->resized_us = t->now_us;
    submit_change(
        c, t,
        &(struct change){.kind = COMMAND_KIND_RESIZE,
                         .service = s->row.name,
                         .cause = version_command(t->state, &s->id, &s->row.spec),
                         .cpu_millis = to.cpu_millis,
                         .memory_bytes = to.memory_bytes,
                         .why = bytes_str("based on what its instances used in the last 7 days")});
}

static void evaluate_service(struct autoscaler *scaling, struct control *c,
                             const struct context *ctx, const struct alert_inputs *inputs,
                             struct turn *t, const struct service *s, const struct scale_spec *spec)
{
    uint64_t load;
    bool slow;
    uint32_t current = s->has_count ? service_count_in_effect(s).count : 0;
    bool has_load = demand_total(&scaling->demand, &s->id, t->now_us, &load, &slow);
    struct scaled_service *tracked =
        has_load ? find_or_add_service(scaling, &s->id)
                 : (struct scaled_service *)(uintptr_t)autoscaler_find(scaling, &s->id);

    if (!tracked)
        return;
    tracked->visited = true; /* also keep the history of a service that has scaled to zero */
    if (!has_load)
        return;
    tracked->load = (struct scale_load){
        .now = load, .expected = read_forecast(inputs, s->row.name), .misses_slo = slow};
    scale_backdate_idle(&tracked->history,
                        demand_idle_since(&scaling->demand, &s->id, &ctx->self, t->now_us));
    tracked->decision = scale_decide(&tracked->history, spec, &tracked->load, current, t->now_us);
    if (tracked->decision.count != current)
        submit_scale(c, t, s, tracked, spec);
    maybe_resize(scaling, c, ctx, t, s, tracked);
}

static void drop_unvisited(struct autoscaler *s)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < s->count; i++) {
        if (s->items[i].visited)
            s->items[kept++] = s->items[i];
    }
    s->count = kept;
    for (uint32_t i = 0; i < kept; i++)
        s->items[i].visited = false;
}

void autoscaler_evaluate(struct autoscaler *scaling, struct control *c, const struct context *ctx,
                         const struct alert_inputs *inputs, struct turn *t)
{
    const struct catalog *catalog = &ctx->catalog;
    const struct service *s;

    if (!scaling->demand.count && !scaling->count)
        return;
    SERVICES_FOREACH(s, catalog)
    {
        const struct scale_spec *spec = demand_scale_spec(catalog, s);

        if (spec && coordinator_is_self(catalog, &s->id))
            evaluate_service(scaling, c, ctx, inputs, t, s, spec);
    }
    drop_unvisited(scaling);
}
