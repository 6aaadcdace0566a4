#include "core/control/scaling/scaling.h"

#include "core/control/catalog/versions.h"
#include "core/control/commands/command.h"
#include "core/control/control_internal.h"
#include "lib/base/duration.h"
#include "lib/base/mem.h"

#include <string.h>

#define AUTHOR "scaling"
#define MIB    (UINT64_C(1) << 20)

void scaling_deinit(struct scaling *s)
{
    demand_deinit(&s->demand);
    mem_free(s->items);
    *s = (struct scaling){0};
}

const struct scaled *scaling_of(const struct scaling *s, const struct ulid *service)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (ulid_equal(&s->items[i].service, service))
            return &s->items[i];
    }
    return NULL;
}

/* ---- metrics ---- */

uint32_t scaling_metrics(const struct scaling *s, const struct context *c, kith_time now_us,
                         struct metric_value *ret, struct arena *mem)
{
    const struct service *each;
    uint32_t n = 0;

    if (!s->demand.count)
        return 0;
    SERVICES_FOREACH(each, &c->catalog)
    {
        uint64_t busy;
        bool slow;

        if (n == SCALING_MAX)
            break;
        if (demand_scales(&c->catalog, each) &&
            demand_of(&s->demand, &each->id, now_us, &busy, &slow))
            ret[n++] = (struct metric_value){
                .series = bytes_str(
                    arena_printf(mem, "service/" BYTES_FMT "/demand", BYTES_ARG(each->row.name))),
                .value = busy,
                .unit = FIGURE_UNIT_COUNT};
    }
    return n;
}

/* Returns the daemon's load forecast, or 0 if there is none. */
static uint64_t expected(const struct facts *facts, struct bytes name)
{
    struct arena mem = {0};
    const char *series = arena_printf(&mem, "service/" BYTES_FMT "/expected", BYTES_ARG(name));
    uint64_t ret = 0;

    for (uint32_t i = 0; i < facts->measured_n; i++) {
        if (bytes_equal_str(facts->measured[i].series, series) &&
            facts->measured[i].value != METRIC_UNKNOWN)
            ret = facts->measured[i].value;
    }
    arena_deinit(&mem);
    return ret;
}

/* ---- messages ---- */

static void put_instances(struct buf *out, uint64_t thousandths)
{
    buf_printf(out, "%llu.%llu", (unsigned long long)(thousandths / 1000),
               (unsigned long long)(thousandths % 1000 / 100));
}

static void put_idle(struct buf *out, const struct scaled *s)
{
    kith_time idle_us = scale_gaps_idle(&s->past.gaps);

    if (idle_us == KITH_NEVER) {
        buf_str(out, "; stopping it between calls would cost more than keeping it running");
        return;
    }
    buf_str(out, "; it stops after ");
    duration_print(out, idle_us);
    buf_str(out, " without a call");
    if (s->past.gaps.count >= SCALE_GAPS_KNOWN)
        buf_printf(out, ", the cheapest timeout for its last %u idle periods", s->past.gaps.count);
}

void scaling_print(struct buf *out, const struct scaled *s, const struct scale_spec *spec)
{
    const struct scale_decision *d = &s->decided;

    buf_str(out, "load for ");
    put_instances(out, s->load.now);
    buf_str(out, " instances now");
    if (d->work / 100 != s->load.now / 100) {
        buf_str(out, ", ");
        put_instances(out, d->work);
        buf_str(out, " over the last minute");
    }
    if (s->load.expected > s->load.now) {
        buf_str(out, ", at most ");
        put_instances(out, s->load.expected);
        buf_str(out, " expected in the next minutes");
    }
    if (d->why == SCALE_GROWS_SLOW)
        buf_str(out, ", and it misses its latency objective");
    buf_printf(out, ": %u wanted", d->wanted);
    if (d->wanted > spec->max)
        buf_printf(out, ", but scale.max is %u", spec->max);
    else if (d->wanted < spec->min)
        buf_printf(out, ", but scale.min is %u", spec->min);
    if (!spec->min)
        put_idle(out, s);
    if (d->why == SCALE_HELD)
        buf_printf(out, "; it does not scale down, since it scaled up and down %u times a day",
                   SCALE_TURNS);
}

static void put_size(struct buf *out, const struct instance_size *size)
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

void scaling_print_size(struct buf *out, const struct scaled *s, const struct service_spec *spec)
{
    const struct instance_size is = {spec->resources.cpu_millis, spec->resources.memory_bytes};

    buf_str(out, "each instance reserves ");
    put_size(out, &is);
    if (!s || (!s->needs.cpu_millis && !s->needs.memory_bytes)) {
        buf_str(out, "; a recommendation is available after a day");
        return;
    }
    buf_str(out, ", and needs ");
    put_size(out, &s->needs);
    buf_str(out, " based on the last 7 days");
}

/* ---- deciding ---- */

static struct scaled *entry(struct scaling *s, const struct ulid *service)
{
    struct scaled *found = (struct scaled *)(uintptr_t)scaling_of(s, service);

    if (found || s->count == SCALING_MAX)
        return found;
    if (!s->items)
        s->items = mem_alloc(SCALING_MAX * sizeof(*s->items));
    s->items[s->count] = (struct scaled){.service = *service};
    return &s->items[s->count++];
}

/* Uses the same path as a user's command, so that the change and its reason are recorded. */
static void command(struct control *c, struct turn *t, const struct change *request)
{
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_NODE, .name = bytes_str(AUTHOR)}};
    struct buf payload = {0};

    change_encode(&payload, request);
    in.payload = buf_bytes(&payload);
    command_change(c, t, &in);
    buf_deinit(&payload);
}

static void scale(struct control *c, struct turn *t, const struct service *s,
                  const struct scaled *one, const struct scale_spec *spec)
{
    struct buf why = {0};

    scaling_print(&why, one, spec);
    command(c, t,
            &(struct change){.kind = COMMAND_KIND_SCALE,
                             .service = s->row.name,
                             .cause = version_command(t->state, &s->id, &s->row.spec),
                             .count = one->decided.count,
                             .why = buf_bytes(&why)});
    buf_deinit(&why);
}

/* Resizes no sooner than a day after the last version was applied. A refused resize is retried after an hour. */
static void resize(struct control *c, struct turn *t, const struct service *s, struct scaled *one)
{
    const struct service_spec *spec = service_spec(&c->context.catalog, s);
    struct instance_size to;

    if (!resizing_bounded(&spec->scale))
        return;
    one->needs = demand_needs(&c->scaling.demand, &s->id);
    if (t->wall_us / KITH_MS - ulid_ms(&s->row.spec) < RESIZING_EVERY_MS ||
        (one->sized_us && t->now_us - one->sized_us < KITH_HOUR) ||
        !resizing_wanted(spec, &one->needs, &to))
        return;
    one->sized_us = t->now_us;
    command(
        c, t,
        &(struct change){.kind = COMMAND_KIND_RESIZE,
                         .service = s->row.name,
                         .cause = version_command(t->state, &s->id, &s->row.spec),
                         .cpu_millis = to.cpu_millis,
                         .memory_bytes = to.memory_bytes,
                         .why = bytes_str("based on what its instances used in the last 7 days")});
}

static void look_at(struct control *c, struct turn *t, const struct service *s,
                    const struct scale_spec *spec)
{
    struct scaling *all = &c->scaling;
    uint64_t busy;
    bool slow;
    uint32_t is = s->counted ? s->count.count : 0;
    bool known = demand_of(&all->demand, &s->id, t->now_us, &busy, &slow);
    struct scaled *one =
        known ? entry(all, &s->id) : (struct scaled *)(uintptr_t)scaling_of(all, &s->id);

    if (!one)
        return;
    one->seen = true; /* also keep the history of a service that has scaled to zero */
    if (!known)
        return;
    one->load = (struct scale_load){
        .now = busy, .expected = expected(&c->alerts.facts, s->row.name), .slow = slow};
    scale_was_quiet(&one->past, demand_quiet(&all->demand, &s->id, &c->context.self, t->now_us));
    one->decided = scale_decide(&one->past, spec, &one->load, is, t->now_us);
    if (one->decided.count != is)
        scale(c, t, s, one, spec);
    resize(c, t, s, one);
}

static void forget_others(struct scaling *s)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < s->count; i++) {
        if (s->items[i].seen)
            s->items[kept++] = s->items[i];
    }
    s->count = kept;
    for (uint32_t i = 0; i < kept; i++)
        s->items[i].seen = false;
}

void scaling_look(struct control *c, struct turn *t)
{
    const struct catalog *all = &c->context.catalog;
    const struct service *s;

    if (!c->scaling.demand.count && !c->scaling.count)
        return;
    SERVICES_FOREACH(s, all)
    {
        const struct scale_spec *spec = demand_scales(all, s);

        if (spec && place_coordinates(all, &s->id))
            look_at(c, t, s, spec);
    }
    forget_others(&c->scaling);
}
