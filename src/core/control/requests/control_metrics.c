#include "core/control/requests/control_metrics.h"

#include "core/control/alerts/alerts.h"
#include "core/control/alerts/memory_series.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/host/local_instance.h"
#include "core/control/network/inbound_ports.h"
#include "core/control/scaling/autoscaler.h"
#include "core/control/scaling/vertical_scale.h"
#include "core/control/services/bus_series.h"

#include <string.h>

#define INSTANCE_SERIES     5 /* series that this file adds per instance */
#define SERVICE_SERIES      3
#define RESIZE_PATTERNS_MAX 64u     /* series patterns for vertical autoscaling */
#define HUNDRED_PERCENT     100000u /* in thousandths of a percent */

/* ---- collection ---- */

struct collector {
    const struct context *c;
    const struct local_instances *locals;
    struct arena mem;
    struct metric_value *metrics;
    struct metric_process *processes;
    uint32_t metrics_n, processes_n;
    const struct app_metrics *apps;
    kith_time now_us;
};

/* `value` is in thousandths for counts, percentages and milliseconds. */
static void add_metric(struct collector *col, const char *series, uint64_t value,
                       enum metric_unit unit, bool additive)
{
    col->metrics[col->metrics_n++] = (struct metric_value){
        .series = bytes_str(series), .value = value, .unit = unit, .is_delta = additive};
}

static struct bytes instance_prefix(struct collector *col, const struct local_instance *i,
                                    const struct service *s)
{
    struct buf slot = {0};

    slot_print(&slot, &i->slot);
    const char *name = arena_printf(&col->mem, "instance/" BYTES_FMT "/" BYTES_FMT,
                                    BYTES_ARG(s->row.name), BYTES_ARG(buf_bytes(&slot)));

    buf_deinit(&slot);
    return bytes_str(name);
}

/* Records whether the instance meets its latency SLO, by the application's p95 or else by the mean check latency. */
static void add_latency_slo(struct collector *col, const struct service *s, struct bytes name,
                            uint64_t checks_us)
{
    const struct service_spec *spec = serving_spec(&col->c->catalog, s);
    uint64_t p95_us = app_metrics_p95(col->apps, name, col->now_us);

    if (!spec || !spec->sla.latency_p95_ms)
        return;
    p95_us = p95_us == METRIC_UNKNOWN ? checks_us : p95_us;
    if (p95_us != METRIC_UNKNOWN)
        p95_us = p95_us <= spec->sla.latency_p95_ms * 1000ull ? HUNDRED_PERCENT : 0;
    add_metric(col, arena_printf(&col->mem, BYTES_FMT "/in_time", BYTES_ARG(name)), p95_us,
               METRIC_UNIT_PERCENT, /* additive= */ false);
}

static void count_starting(struct collector *col, const struct service *s)
{
    const char *series =
        arena_printf(&col->mem, "service/" BYTES_FMT "/" METRIC_STARTING, BYTES_ARG(s->row.name));

    for (uint32_t i = 0; i < col->metrics_n; i++) {
        if (bytes_equal_str(col->metrics[i].series, series)) {
            col->metrics[i].value += 1000;
            return;
        }
    }
    add_metric(col, series, 1000, METRIC_UNIT_COUNT, /* additive= */ false);
}

static void collect_instance(struct collector *col, struct local_instance *i,
                             const struct service *s)
{
    struct instance_counters *since = &i->metrics;
    struct bytes name = instance_prefix(col, i, s);
    uint64_t none = UINT64_MAX;

    add_metric(col, arena_printf(&col->mem, BYTES_FMT "/restarts", BYTES_ARG(name)),
               1000ull * (i->restarts - since->restarts), METRIC_UNIT_COUNT, /* additive= */ true);
    add_metric(col, arena_printf(&col->mem, BYTES_FMT "/checks", BYTES_ARG(name)),
               since->checks ? 100000ull * since->checks_passed / since->checks : none,
               METRIC_UNIT_PERCENT,
               /* additive= */ false);
    add_metric(col, arena_printf(&col->mem, BYTES_FMT "/check_latency", BYTES_ARG(name)),
               since->checks ? since->check_time_us / since->checks : none, METRIC_UNIT_MS,
               /* additive= */ false);
    add_latency_slo(col, s, name, since->checks ? since->check_time_us / since->checks : none);
    if (i->spec && i->spec->limits.memory_bytes)
        add_metric(col, arena_printf(&col->mem, BYTES_FMT MEMORY_SERIES_LIMIT, BYTES_ARG(name)),
                   i->spec->limits.memory_bytes, METRIC_UNIT_BYTES, /* additive= */ false);
    /* never for jobs */
    bool starting = !i->scheduled_run_ms && (!i->started_ok || since->ready_pid != i->pid);

    col->processes[col->processes_n++] = (struct metric_process){
        .series_prefix = name, .pid = i->pid, .instance = i->id, .starting = starting};
    if (starting)
        count_starting(col, s);
    *since = (struct instance_counters){.restarts = i->restarts,
                                        .ready_pid = i->started_ok ? i->pid : 0};
}

static void collect_instances(struct collector *col)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(col->locals))
    {
        const struct service *s = catalog_get(&col->c->catalog, &i->service);

        if (s && s->row.name.len && i->phase != PHASE_IDLE)
            collect_instance(col, i, s);
    }
}

static bool runs_here(const struct collector *col, const struct service *s)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(col->locals))
    {
        if (i->phase != PHASE_IDLE && ulid_equal(&i->service, &s->id))
            return true;
    }
    return false;
}

static void add_availability(struct collector *col, const struct service *s)
{
    const struct catalog *c = &col->c->catalog;
    const struct service_spec *spec = serving_spec(c, s);

    if (spec && spec->sla.available_ppm && service_desired_count(c, s))
        add_metric(
            col, arena_printf(&col->mem, "service/" BYTES_FMT "/available", BYTES_ARG(s->row.name)),
            service_count_healthy(c, s) ? HUNDRED_PERCENT : 0, METRIC_UNIT_PERCENT,
            /* additive= */ false);
}

/* For the SLO report. The product of two averages would be wrong, so the rate gets a series of its own. `first` is the
 * index of the mesh's metrics, which begin with the requests and the errors of each service. */
static void add_failed_requests(struct collector *col, uint32_t first)
{
    for (uint32_t k = first, end = col->metrics_n; k < end; k += MESH_REPORT_SERIES) {
        const struct metric_value *requests = &col->metrics[k], *errors = requests + 1;
        struct bytes name = bytes_of(requests->series.data + strlen("service/"),
                                     requests->series.len - strlen("service//requests"));
        const struct service *s = catalog_find(&col->c->catalog, name);
        const struct service_spec *spec = s ? serving_spec(&col->c->catalog, s) : NULL;

        if (spec && spec->sla.available_ppm)
            add_metric(col,
                       arena_printf(&col->mem, "service/" BYTES_FMT "/failures", BYTES_ARG(name)),
                       requests->value ? requests->value * errors->value / HUNDRED_PERCENT : 0,
                       METRIC_UNIT_PER_SECOND, /* additive= */ false);
    }
}

static void collect_services(struct collector *col, bool here, uint32_t *left)
{
    const struct context *c = col->c;
    const struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (!s->row.name.len || !service_has_spec(s) || service_is_alias(&c->catalog, s) ||
            *left == 0 || runs_here(col, s) != here)
            continue;
        (*left)--;
        add_metric(col,
                   arena_printf(&col->mem, "service/" BYTES_FMT "/healthy", BYTES_ARG(s->row.name)),
                   1000ull * service_count_healthy(&c->catalog, s), METRIC_UNIT_COUNT,
                   /* additive= */ false);
        add_metric(col,
                   arena_printf(&col->mem, "service/" BYTES_FMT "/wanted", BYTES_ARG(s->row.name)),
                   1000ull * service_desired_count(&c->catalog, s), METRIC_UNIT_COUNT,
                   /* additive= */ false);
        add_availability(col, s);
    }
}

/* Returns the CPU and memory series patterns of the local services with vertical autoscaling. */
static const struct bytes *list_resize_patterns(struct collector *col, uint32_t *ret_n)
{
    struct bytes *ret =
        col->c->catalog.autoscaled_n
            ? arena_array(&col->mem, 2 * (size_t)col->c->catalog.with_row_n, sizeof(*ret))
            : NULL;
    const struct service *s;

    *ret_n = 0;
    if (!ret)
        return NULL;
    SERVICES_FOREACH(s, &col->c->catalog)
    {
        const struct scale_spec *scale = demand_scale_spec(&col->c->catalog, s);

        if (!scale || !vertical_scale_is_enabled(scale) || !runs_here(col, s) ||
            *ret_n + 2 > RESIZE_PATTERNS_MAX)
            continue;
        ret[(*ret_n)++] = bytes_str(
            arena_printf(&col->mem, "instance/" BYTES_FMT "/*/cpu", BYTES_ARG(s->row.name)));
        ret[(*ret_n)++] = bytes_str(
            arena_printf(&col->mem, "instance/" BYTES_FMT "/*/memory", BYTES_ARG(s->row.name)));
    }
    return ret;
}

static uint32_t count_local_instances(const struct collector *col)
{
    struct local_instance *i;
    uint32_t n = 0;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(col->locals))
    n++;
    return n;
}

void control_metrics_measure(struct control_metrics *cm, struct mesh_report *mesh,
                             struct context *c, const struct local_instances *all,
                             struct alerts *alerts, struct autoscaler *scaling, struct turn *t)
{
    struct collector col = {.c = c, .locals = all, .apps = &cm->apps, .now_us = t->now_us};
    uint32_t locals = count_local_instances(&col), left = CONTROL_METRICS_SERVICES_MAX;
    uint64_t commands = c->counters.commands_accepted + c->counters.commands_rejected;
    uint32_t anomaly_series_n;
    const struct bytes *anomaly_series =
        rule_set_anomaly_series(&alerts->rules, &col.mem, &anomaly_series_n);
    uint32_t resize_series_n;
    const struct bytes *resize_series = list_resize_patterns(&col, &resize_series_n);
    uint32_t ports_n;
    const uint16_t *ports = inbound_ports_list(c, t->state, &col.mem, &ports_n);

    col.metrics =
        arena_array(&col.mem,
                    1 + locals * (INSTANCE_SERIES + 1) + APP_METRICS_MAX * APP_METRICS_SERIES +
                        SERVICE_SERIES * left + MESH_REPORT_SERVICES * (MESH_REPORT_SERIES + 1) +
                        AUTOSCALER_SERVICES_MAX,
                    sizeof(*col.metrics));
    col.processes = arena_array(&col.mem, locals, sizeof(*col.processes));
    add_metric(&col, "kith/commands", 1000 * (commands - cm->commands_reported), METRIC_UNIT_COUNT,
               /* additive= */ true);
    cm->commands_reported = commands;
    collect_instances(&col);
    col.metrics_n +=
        app_metrics_collect(&cm->apps, t->now_us, col.metrics + col.metrics_n, &col.mem);
    uint32_t first_of_mesh = col.metrics_n;

    col.metrics_n += mesh_report_sample(mesh, t->now_us, col.metrics + col.metrics_n, &col.mem);
    add_failed_requests(&col, first_of_mesh);
    alert_inputs_add(&alerts->inputs, col.metrics, col.metrics_n);
    demand_measure(&scaling->demand, c, &alerts->inputs, &mesh->status, t);
    col.metrics_n +=
        autoscaler_collect_metrics(scaling, c, t->now_us, col.metrics + col.metrics_n, &col.mem);
    collect_services(&col, /* here= */ true, &left);
    collect_services(&col, /* here= */ false, &left);
    effects_add(t->out, &(struct effect){.kind = EFFECT_METRICS,
                                         .metrics = {.metrics = col.metrics,
                                                     .metrics_n = col.metrics_n,
                                                     .processes = col.processes,
                                                     .processes_n = col.processes_n,
                                                     .anomaly_series = anomaly_series,
                                                     .anomaly_series_n = anomaly_series_n,
                                                     .recommend_series = resize_series,
                                                     .recommend_series_n = resize_series_n,
                                                     .inbound_ports = ports,
                                                     .inbound_ports_n = ports_n}});
    arena_deinit(&col.mem);
}

/* ---- history requests ---- */

/* Removes the first component of a series name from *rest, and returns it. */
static struct bytes next_part(struct bytes *rest)
{
    const uint8_t *slash = rest->len ? memchr(rest->data, '/', rest->len) : NULL;
    size_t len = slash ? (size_t)(slash - rest->data) : rest->len;
    struct bytes part = bytes_of(rest->data, len);

    len += slash != NULL;
    *rest = bytes_of(rest->data + len, rest->len - len);
    return part;
}

static bool is_slot(const struct instance *i, struct bytes name)
{
    struct buf slot = {0};

    struct slot own = instance_slot(i);

    slot_print(&slot, &own);
    bool equal = bytes_equal(buf_bytes(&slot), name);

    buf_deinit(&slot);
    return equal;
}

/* Returns the host that records a series: the slot's host for instance/SERVICE/SLOT/..., or a bus server's host for
 * a queue or stream. NULL for other series, or if nothing runs. */
static const struct ulid *find_series_host(const struct context *c, struct bytes series)
{
    if (bus_series_matches(series))
        return bus_series_host(&c->catalog);
    struct bytes kind = next_part(&series), service = next_part(&series), slot = next_part(&series);
    const struct service *s =
        bytes_equal_str(kind, "instance") ? catalog_find(&c->catalog, service) : NULL;
    const struct instance *i;

    if (!s)
        return NULL;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_running(&c->catalog, i) && is_slot(i, slot))
            return instance_node(i);
    }
    return NULL;
}

/* Returns false if the request names an unknown host. */
static bool choose_node(const struct context *c, const struct get_history *request,
                        struct ulid *ret)
{
    const struct member *m;
    const struct ulid *host;

    *ret = c->self;
    if (request->node.len) {
        m = members_find(c->catalog.members, request->node);
        if (m)
            *ret = m->id;
        return m;
    }
    host = request->series_n ? find_series_host(c, request->series[0]) : NULL;
    if (host)
        *ret = *host;
    return true;
}

static bool has_history(const struct context *c, const struct ulid *node)
{
    const struct member *m = members_get(c->catalog.members, node);

    return !m || !m->row || m->row->feature_level >= FEATURE_HISTORY;
}

static void read_locally(const struct control_metrics *cm, struct host_queries *r,
                         struct context *c, struct turn *t, const struct incoming *in,
                         struct host_query *query)
{
    if (!cm->enabled)
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND,
                        "this host keeps no history: it was started with --history off");
    else if (host_query_register(r, c, t, query))
        effects_add(t->out, &(struct effect){
                                .kind = EFFECT_READ_HISTORY,
                                .read_history = {.request = query->id, .query = in->payload},
                            });
}

void control_metrics_get(const struct control_metrics *cm, struct host_queries *r,
                         struct context *c, struct turn *t, const struct incoming *in,
                         bool forwarded)
{
    struct host_query query = host_query_begin(r, in, forwarded);
    struct get_history request;
    struct arena mem = {0};
    struct wire_error err;
    struct ulid node;

    if (get_history_decode(&request, in->payload, &mem, &err)) {
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else if (forwarded) {
        read_locally(cm, r, c, t, in, &query);
    } else if (!choose_node(c, &request, &node)) {
        host_query_fail(t, &query, FAIL_CODE_NOT_FOUND,
                        "there is no host \"" BYTES_FMT "\", or the name is ambiguous: give its id",
                        BYTES_ARG(request.node));
    } else if (ulid_equal(&node, &c->self)) {
        read_locally(cm, r, c, t, in, &query);
    } else if (!has_history(c, &node)) {
        host_query_fail(t, &query, FAIL_CODE_NOT_FOUND, "its version of kithd keeps no history");
    } else {
        query.node = node;
        host_query_forward(r, c, t, in, &query, WIRE_GET_HISTORY);
    }
    arena_deinit(&mem);
}

void control_metrics_on_read(struct host_queries *r, struct turn *t,
                             const struct event_history_read *e)
{
    struct host_query query;

    if (!host_query_take(r, e->request, &query))
        return;
    if (e->why.len)
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, BYTES_FMT, BYTES_ARG(e->why));
    else
        host_query_reply(t, &query, WIRE_HISTORY_VALUES, e->response);
}
