#include "core/control/requests/metrics_report.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/https/certificate_status.h"
#include "core/control/requests/jobs.h"
#include "core/control/services/bus_series.h"
#include "core/control/storage/backup_list.h"
#include "core/control/storage/volume_list.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"

#include <stdlib.h>
#include <string.h>

#define REPORT_BYTES_MAX (FRAME_MAX_BYTES - 4096u)
#define PER_THOUSAND     1000u /* the history stores counts in thousandths */

struct report_builder {
    struct control *control;
    const struct catalog *catalog;
    struct turn *t;
    struct metrics_report report;
    struct arena mem;
};

static struct bytes stack_of(const struct report_builder *r, const struct service *s)
{
    const struct service_spec *spec = s ? target_spec(r->catalog, s) : NULL;

    return spec ? spec->stack.name : (struct bytes){0};
}

/* ---- the cluster ---- */

static void list_services(struct report_builder *r)
{
    const struct catalog *c = r->catalog;
    struct context *ctx = &r->control->context;
    struct service_metrics *services = arena_array(&r->mem, c->with_row_n + 1, sizeof(*services));
    struct job_metrics *jobs = arena_array(&r->mem, c->with_row_n + 1, sizeof(*jobs));
    struct backup_metrics *backups = arena_array(&r->mem, c->with_row_n + 1, sizeof(*backups));
    const struct service *s;

    r->report.services = services;
    r->report.jobs = jobs;
    r->report.backups = backups;
    SERVICES_FOREACH(s, c)
    {
        if (!service_exists(c, s) || catalog_find_current(c, s->row.name) != s)
            continue;
        if (s->has_backup)
            backups[r->report.backups_n++] = backup_list_metrics(ctx, r->t, s);
        if (s->is_job) {
            jobs[r->report.jobs_n] = jobs_collect_metrics(ctx, r->t, s);
            jobs[r->report.jobs_n++].stack = stack_of(r, s);
            continue;
        }
        services[r->report.services_n++] =
            (struct service_metrics){.service = s->row.name,
                                     .stack = stack_of(r, s),
                                     .desired = service_desired_count(c, s),
                                     .running = service_count_running(c, s),
                                     .healthy = service_count_healthy(c, s),
                                     .completed = service_count_done(s, /* succeeded= */ true)};
    }
}

static void list_certificates(struct report_builder *r)
{
    const struct context *c = &r->control->context;

    if (!certificates_are_used(r->catalog, r->t->state))
        return;
    struct certificates all = certificates_list(r->catalog, r->t->state, &r->mem);
    const char *obstacle = certificate_find_obstacle(c, r->t->state, &all);
    struct certificate_metrics *list = arena_array(&r->mem, all.n + 1, sizeof(*list));

    r->report.certificates = list;
    for (uint32_t i = 0; i < all.n; i++) {
        struct certificate_info info =
            certificate_describe(c, r->t, &all, &all.items[i], obstacle, &r->mem);

        if (!bytes_equal_str(info.state, "off"))
            list[r->report.certificates_n++] =
                (struct certificate_metrics){.name = info.name,
                                             .service = info.service,
                                             .stack = stack_of(r, all.items[i].service),
                                             .expires_ms = info.expires_ms,
                                             .failing = bytes_equal_str(info.state, "failing") ||
                                                        bytes_equal_str(info.state, "expired")};
    }
}

static void list_cluster(struct report_builder *r)
{
    struct volume_metrics *volumes;

    list_services(r);
    list_certificates(r);
    r->report.volumes_n = volume_list_metrics(&volumes, &r->control->context, r->t, &r->mem);
    r->report.volumes = volumes;
}

/* Parses queue/NAME/METRIC or stream/NAME/METRIC. The names are written by the bus's user, so they are validated. */
static bool read_queue(struct queue_metrics *ret, const struct metric_value *v)
{
    const uint8_t *first =
        bus_series_matches(v->series) ? memchr(v->series.data, '/', v->series.len) : NULL;

    if (!first || v->value == METRIC_UNKNOWN)
        return false;
    const uint8_t *end = v->series.data + v->series.len, *last = end;

    while (last[-1] != '/')
        last--;
    if (last <= first + 2)
        return false;
    *ret = (struct queue_metrics){.name = bytes_of(first + 1, (size_t)(last - first - 2)),
                                  .stream = v->series.data[0] == 's',
                                  .metric = bytes_of(last, (size_t)(end - last)),
                                  .value = v->unit == METRIC_UNIT_BYTES ? v->value
                                                                        : v->value / PER_THOUSAND};
    return ret->name.len <= QUEUE_METRICS_NAME_MAX && ret->metric.len <= QUEUE_METRICS_METRIC_MAX &&
           wire_text_ok(v->series);
}

static void list_queues(struct report_builder *r)
{
    const struct alert_inputs *f = &r->control->alerts.inputs;
    struct queue_metrics *list = arena_array(&r->mem, BUS_SERIES_MAX, sizeof(*list));

    r->report.queues = list;
    if (r->t->now_us - f->sampled_us >= ALERT_INPUTS_MAX_AGE)
        return;
    for (uint32_t i = 0; i < f->samples_n && r->report.queues_n < BUS_SERIES_MAX; i++)
        r->report.queues_n += read_queue(&list[r->report.queues_n], &f->samples[i]);
}

/* ---- this host ---- */

static struct instance_metrics
describe_instance(struct report_builder *r, const struct local_instance *i, const struct service *s)
{
    bool is_running = i->phase == PHASE_UP || i->phase == PHASE_ENDING;
    /* A per-host slot is the host's id, which the scrape target's labels already identify. */
    const char *slot = i->slot.len == SLOT_ORDINAL_LEN
                           ? arena_printf(&r->mem, "%u", (unsigned)slot_number(&i->slot))
                           : "host";

    return (struct instance_metrics){.service = s->row.name,
                                     .stack = stack_of(r, s),
                                     .slot = bytes_str(slot),
                                     .created_ms = (int64_t)ulid_ms(&i->id),
                                     .started_ms = is_running ? i->started_ms : 0,
                                     .healthy = is_running && i->state == INSTANCE_STATE_RUNNING,
                                     .restarts = i->restarts,
                                     .measured = i->usage.measured,
                                     .cpu_us = i->usage.cpu_us,
                                     .memory_bytes = is_running ? i->usage.memory_bytes : 0,
                                     .memory_limit_bytes =
                                         i->spec ? i->spec->limits.memory_bytes : 0};
}

static int compare_slots(const struct instance_metrics *x, const struct instance_metrics *y)
{
    int order = bytes_compare(x->service, y->service);

    return order ? order : bytes_compare(x->slot, y->slot);
}

static int compare_slot_then_newest(const void *a, const void *b)
{
    const struct instance_metrics *x = a, *y = b;
    int order = compare_slots(x, y);

    return order ? order : (x->created_ms < y->created_ms) - (x->created_ms > y->created_ms);
}

/* Lists only the newest instance of each slot: during a rollout a slot has two, and a series may appear only once. */
static void list_instances(struct report_builder *r)
{
    struct local_instance *i;
    uint32_t n = 0;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(&r->control->local_instances))
    n++;
    struct instance_metrics *list = arena_array(&r->mem, n + 1, sizeof(*list));

    n = 0;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(&r->control->local_instances))
    {
        const struct service *s = catalog_get(r->catalog, &i->service);

        if (s && s->row.name.len && !i->done && i->state != INSTANCE_STATE_STOPPED)
            list[n++] = describe_instance(r, i, s);
    }
    qsort(list, n, sizeof(*list), compare_slot_then_newest);
    r->report.instances = list;
    for (uint32_t k = 0; k < n; k++) {
        if (!k || compare_slots(&list[k], &list[r->report.instances_n - 1]) != 0)
            list[r->report.instances_n++] = list[k];
    }
}

static void list_mesh(struct report_builder *r)
{
    const struct mesh_status *status = &r->control->mesh_report.status;
    struct mesh_metrics *mesh = arena_array(&r->mem, status->services_n + 1, sizeof(*mesh));
    struct mesh_traffic *traffic = arena_array(&r->mem, status->traffic_n + 1, sizeof(*traffic));

    for (uint32_t i = 0; i < status->services_n; i++) {
        const struct mesh_info *info = &status->services[i];

        mesh[i] =
            (struct mesh_metrics){.service = info->service,
                                  .stack = stack_of(r, catalog_find(r->catalog, info->service)),
                                  .endpoints = info->endpoints_n};
        for (uint32_t k = 0; k < info->endpoints_n; k++)
            mesh[i].ejected += !info->endpoints[k].weight;
    }
    for (uint32_t i = 0; i < status->traffic_n; i++) {
        traffic[i] = status->traffic[i];
        traffic[i].stack = stack_of(r, catalog_find(r->catalog, traffic[i].service));
    }
    r->report.mesh = mesh;
    r->report.mesh_n = status->services_n;
    r->report.traffic = traffic;
    r->report.traffic_n = status->traffic_n;
}

void metrics_report_add_usage(struct control *c, const struct event_measure *e)
{
    for (uint32_t k = 0; k < e->usages_n; k++) {
        struct local_instance *i = local_instance_find(&c->local_instances, &e->usages[k].instance);

        if (!i)
            continue;
        i->usage.measured = true;
        i->usage.cpu_us += e->usages[k].cpu_us;
        i->usage.memory_bytes = e->usages[k].memory_bytes;
    }
}

/* ---- the report ---- */

/* Truncates each list to its maximum length divided by `divisor`. */
static void shorten_lists(struct metrics_report *r, uint32_t divisor)
{
    const struct {
        uint32_t *n, limit;
    } lists[] = {
        {&r->services_n, METRICS_REPORT_SERVICES_MAX_ITEMS},
        {&r->instances_n, METRICS_REPORT_INSTANCES_MAX_ITEMS},
        {&r->mesh_n, METRICS_REPORT_MESH_MAX_ITEMS},
        {&r->traffic_n, METRICS_REPORT_TRAFFIC_MAX_ITEMS},
        {&r->jobs_n, METRICS_REPORT_JOBS_MAX_ITEMS},
        {&r->volumes_n, METRICS_REPORT_VOLUMES_MAX_ITEMS},
        {&r->backups_n, METRICS_REPORT_BACKUPS_MAX_ITEMS},
        {&r->certificates_n, METRICS_REPORT_CERTIFICATES_MAX_ITEMS},
    };

    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        uint32_t limit = lists[i].limit / divisor;

        if (*lists[i].n <= limit)
            continue;
        r->omitted += *lists[i].n - limit;
        *lists[i].n = limit;
    }
}

static void write_report(struct buf *out, struct control *c, struct turn *t, bool cluster,
                         bool queues)
{
    struct report_builder r = {.control = c,
                               .catalog = &c->context.catalog,
                               .t = t,
                               .report = {.started_ms = c->context.started_ms,
                                          .at_ms = t->wall_us / KITH_MS,
                                          .exports = c->telemetry.status.exports,
                                          .exports_n = c->telemetry.status.exports_n}};

    list_instances(&r);
    list_mesh(&r);
    if (cluster)
        list_cluster(&r);
    if (queues)
        list_queues(&r);
    for (uint32_t divisor = 1; divisor == 1 || out->len > REPORT_BYTES_MAX; divisor *= 2) {
        shorten_lists(&r.report, divisor);
        buf_reset(out);
        metrics_report_encode(out, &r.report);
    }
    arena_deinit(&r.mem);
}

void handle_get_metrics_report(struct control *c, struct turn *t, const struct incoming *in)
{
    struct get_metrics_report request;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (get_metrics_report_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else {
        write_report(&out, c, t, /* cluster= */ !request.host_only, /* queues= */ true);
        reply_send(t, in, WIRE_METRICS_REPORT, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

void metrics_report_push(struct control *c, struct turn *t)
{
    const struct ulid *bus_host = bus_series_host(&c->context.catalog);
    struct buf out = {0};

    write_report(&out, c, t, telemetry_agent_is_cluster_reporter(&c->context, t),
                 bus_host && ulid_equal(bus_host, &c->context.self));
    effects_add(t->out, &(struct effect){.kind = EFFECT_PUSH_METRICS,
                                         .push_metrics.report = buf_bytes(&out)});
    buf_deinit(&out);
}
