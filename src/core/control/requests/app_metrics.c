#include "core/control/requests/app_metrics.h"

#include "core/control/common/context.h"
#include "core/wire/gen/history.h"
#include "lib/base/mem.h"

#include <string.h>

static const struct {
    const char *name;
    enum metric_unit unit;
} series_defs[APP_METRICS_SERIES] = {
    {"requests", METRIC_UNIT_PER_SECOND}, {"errors", METRIC_UNIT_PERCENT},
    {"latency_p50", METRIC_UNIT_MS},      {"latency_p95", METRIC_UNIT_MS},
    {"latency_p99", METRIC_UNIT_MS},
};

#define P95 3 /* index of latency_p95 */

static void remove_app(struct app_metrics *a, uint32_t i)
{
    mem_free((void *)(uintptr_t)a->items[i].prefix.data);
    a->items[i] = a->items[--a->count];
}

void app_metrics_deinit(struct app_metrics *a)
{
    while (a->count)
        remove_app(a, 0);
}

/* ---- identifying the application ---- */

/* Prints the slot of the local instance that sent the report. Returns false if several instances match, or none has
 * the given id. */
static bool find_slot(const struct local_instances *locals, const struct catalog *c,
                      const struct report_app_metrics *report, struct buf *ret)
{
    const struct service *s = catalog_find(c, report->service);
    const struct local_instance *found = NULL;
    struct ulid id;
    bool by_id = ulid_parse(&id, report->instance) == 0;
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->phase == PHASE_IDLE || !s || !ulid_equal(&i->service, &s->id) ||
            (by_id && !ulid_equal(&i->id, &id)))
            continue;
        if (found)
            return false;
        found = i;
    }
    if (found)
        slot_print(ret, &found->slot);
    else if (!by_id) /* an application that Kith did not start */
        buf_str(ret, "app");
    return found || !by_id;
}

static struct app_metric *find_or_add_app(struct app_metrics *a, struct bytes prefix,
                                          kith_time now_us)
{
    uint32_t i = 0;

    while (i < a->count && !bytes_equal(a->items[i].prefix, prefix))
        i++;
    if (i == APP_METRICS_MAX)
        return NULL;
    if (i == a->count)
        a->items[a->count++] =
            (struct app_metric){.prefix = bytes_of(mem_copy(prefix.data, prefix.len), prefix.len),
                                .reported_us = now_us - APP_METRICS_FIRST_INTERVAL};
    return &a->items[i];
}

/* ---- reports ---- */

/* Stores each value in thousandths of its unit, in the order of series_defs. */
static void record_report(struct app_metric *app, const struct report_app_metrics *report,
                          kith_time now_us)
{
    uint64_t interval_us = now_us > app->reported_us ? (uint64_t)(now_us - app->reported_us) : 1;
    uint64_t none = METRIC_UNKNOWN;

    app->interval_us = (kith_time)interval_us;
    app->reported_us = now_us;
    app->values[0] = report->requests * 1000 * 1000000 / interval_us;
    app->values[1] = report->requests
                         ? (report->errors < report->requests ? report->errors : report->requests) *
                               100000 / report->requests
                         : 0;
    app->values[2] = report->p50_us ? report->p50_us : none;
    app->values[3] = report->p95_us ? report->p95_us : none;
    app->values[4] = report->p99_us ? report->p99_us : none;
}

/* Whether `text` is valid as a component of a series name. */
static bool is_series_component(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] == '/' || text.data[i] == '*' ||
            text.data[i] == 127)
            return false;
    }
    return true;
}

static const char *accept_report(struct app_metrics *a, const struct context *c,
                                 const struct local_instances *locals, const struct turn *t,
                                 const struct report_app_metrics *report, struct arena *mem)
{
    struct buf slot = {0};
    struct app_metric *app = NULL;
    struct ulid id;

    if (!is_series_component(report->service) || !is_series_component(report->instance))
        return "names must not contain spaces, / or *";
    if (report->instance.len && ulid_parse(&id, report->instance))
        buf_append(&slot, report->instance.data, report->instance.len);
    else if (!find_slot(locals, &c->catalog, report, &slot))
        return "specify the instance: its id (${instance} in its environment) or its slot";
    const char *prefix =
        arena_printf(mem, "instance/" BYTES_FMT "/%s", BYTES_ARG(report->service), buf_cstr(&slot));

    buf_deinit(&slot);
    app = find_or_add_app(a, bytes_str(prefix), t->now_us);
    if (!app)
        return "too many applications on this host report metrics";
    record_report(app, report, t->now_us);
    return NULL;
}

void app_metrics_receive(struct app_metrics *a, const struct context *c,
                         const struct local_instances *locals, struct turn *t,
                         const struct incoming *in)
{
    struct arena mem = {0};
    struct report_app_metrics report;
    struct wire_error err;
    struct buf out = {0};

    if (report_app_metrics_decode(&report, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else {
        const char *why = accept_report(a, c, locals, t, &report, &mem);

        if (why) {
            turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s", why);
        } else {
            done_encode(&out, &(struct done){.text = bytes_str("taken")});
            turn_reply(t, in, WIRE_DONE, buf_bytes(&out), /* wait= */ 0);
        }
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static bool is_stale(const struct app_metric *app, kith_time now_us)
{
    return now_us - app->reported_us > app->interval_us + APP_METRICS_GRACE;
}

uint64_t app_metrics_p95(const struct app_metrics *a, struct bytes prefix, kith_time now_us)
{
    for (uint32_t i = 0; i < a->count; i++) {
        if (bytes_equal(a->items[i].prefix, prefix))
            return is_stale(&a->items[i], now_us) ? METRIC_UNKNOWN : a->items[i].values[P95];
    }
    return METRIC_UNKNOWN;
}

uint32_t app_metrics_collect(struct app_metrics *a, kith_time now_us, struct metric_value *ret,
                             struct arena *mem)
{
    uint32_t n = 0;

    for (uint32_t i = a->count; i-- > 0;) {
        const struct app_metric *app = &a->items[i];
        bool stale = is_stale(app, now_us);

        if (now_us - app->reported_us > app->interval_us + APP_METRICS_EXPIRY) {
            remove_app(a, i);
            continue;
        }
        for (unsigned k = 0; k < APP_METRICS_SERIES; k++)
            ret[n++] = (struct metric_value){
                .series = bytes_str(arena_printf(mem, BYTES_FMT "/%s", BYTES_ARG(app->prefix),
                                                 series_defs[k].name)),
                .value = stale ? METRIC_UNKNOWN : app->values[k],
                .unit = series_defs[k].unit};
    }
    return n;
}
