#include "formats/view/metric_families.h"

#include <string.h>

enum family_id {
    SERVICE_DESIRED,
    SERVICE_RUNNING,
    SERVICE_HEALTHY,
    SERVICE_COMPLETED,
    INSTANCE_HEALTHY,
    INSTANCE_START,
    INSTANCE_RESTARTS,
    INSTANCE_CPU,
    INSTANCE_MEMORY,
    INSTANCE_LIMIT,
    MESH_ENDPOINTS,
    MESH_EJECTED,
    MESH_UNLOGGED,
    MESH_REQUESTS,
    MESH_ERRORS,
    MESH_RETRIES,
    MESH_DURATION,
    INGRESS_REQUESTS,
    INGRESS_ERRORS,
    INGRESS_RETRIES,
    INGRESS_DURATION,
    JOB_ACTIVE,
    JOB_FAILED,
    JOB_DURATION,
    JOB_SUCCESS,
    JOB_NEXT,
    VOLUME_SIZE,
    VOLUME_AVAILABLE,
    VOLUME_WANTED,
    VOLUME_COPIES,
    VOLUME_AGE,
    BACKUP_AGE,
    CERTIFICATE_EXPIRY,
    CERTIFICATE_FAILING,
    QUEUE_WAITING,
    QUEUE_IN_FLIGHT,
    QUEUE_DEAD,
    QUEUE_SIZE,
    STREAM_MESSAGES,
    STREAM_DEAD,
    STREAM_SIZE,
    EXPORT_SENT,
    EXPORT_DROPPED,
    EXPORT_FAILING,
    OMITTED,
    FAMILIES,
};

#define FAMILY(id, family_name, family_type, family_scale, text)                                   \
    [id] = {.name = (family_name),                                                                 \
            .help = (text),                                                                        \
            .type = METRIC_##family_type,                                                          \
            .scale = METRIC_##family_scale}

static const struct metric_family families[FAMILIES] = {
    FAMILY(SERVICE_DESIRED, "kith_service_instances_desired", GAUGE, WHOLE,
           "Instances that the service should have; 0 while it is stopped."),
    FAMILY(SERVICE_RUNNING, "kith_service_instances_running", GAUGE, WHOLE,
           "Instances that have a process on a live host."),
    FAMILY(SERVICE_HEALTHY, "kith_service_instances_healthy", GAUGE, WHOLE,
           "Instances that are healthy."),
    FAMILY(SERVICE_COMPLETED, "kith_service_instances_completed", GAUGE, WHOLE,
           "Instances that exited with status 0 and are not restarted."),
    FAMILY(INSTANCE_HEALTHY, "kith_instance_healthy", GAUGE, WHOLE,
           "Whether the instance is healthy."),
    FAMILY(INSTANCE_START, "kith_instance_start_time_seconds", GAUGE, MILLI,
           "When the process of the instance started."),
    FAMILY(INSTANCE_RESTARTS, "kith_instance_restarts_total", COUNTER, WHOLE,
           "Restarts of the instance."),
    FAMILY(INSTANCE_CPU, "kith_instance_cpu_seconds_total", COUNTER, MICRO,
           "CPU time of the processes of the instance."),
    FAMILY(INSTANCE_MEMORY, "kith_instance_memory_bytes", GAUGE, WHOLE,
           "Resident memory of the processes of the instance."),
    FAMILY(INSTANCE_LIMIT, "kith_instance_memory_limit_bytes", GAUGE, WHOLE,
           "Memory limit of the instance."),
    FAMILY(MESH_ENDPOINTS, "kith_mesh_endpoints", GAUGE, WHOLE,
           "Healthy endpoints of the service in the mesh of this host."),
    FAMILY(MESH_EJECTED, "kith_mesh_endpoints_ejected", GAUGE, WHOLE,
           "Endpoints that get no requests because they fail or are slow."),
    FAMILY(MESH_UNLOGGED, "kith_mesh_requests_unlogged_total", COUNTER, WHOLE,
           "Requests that are missing from the metrics and traces of the mesh and ingress."),
    FAMILY(MESH_REQUESTS, "kith_mesh_requests_total", COUNTER, WHOLE,
           "Requests or connections from other services, by status class."),
    FAMILY(MESH_ERRORS, "kith_mesh_errors_total", COUNTER, WHOLE,
           "Requests from other services that an endpoint failed, or that none took."),
    FAMILY(MESH_RETRIES, "kith_mesh_retries_total", COUNTER, WHOLE,
           "Repeated attempts of requests from other services."),
    FAMILY(MESH_DURATION, "kith_mesh_request_duration_seconds", HISTOGRAM, MICRO,
           "Time until the response to another service began."),
    FAMILY(INGRESS_REQUESTS, "kith_ingress_requests_total", COUNTER, WHOLE,
           "Requests from outside, by status class."),
    FAMILY(INGRESS_ERRORS, "kith_ingress_errors_total", COUNTER, WHOLE,
           "Requests from outside that an endpoint failed, or that none took."),
    FAMILY(INGRESS_RETRIES, "kith_ingress_retries_total", COUNTER, WHOLE,
           "Repeated attempts of requests from outside."),
    FAMILY(INGRESS_DURATION, "kith_ingress_request_duration_seconds", HISTOGRAM, MICRO,
           "Time until the response to a request from outside began."),
    FAMILY(JOB_ACTIVE, "kith_job_runs_active", GAUGE, WHOLE,
           "Runs of the job that have not finished."),
    FAMILY(JOB_FAILED, "kith_job_last_run_failed", GAUGE, WHOLE,
           "Whether the last finished run failed or was lost."),
    FAMILY(JOB_DURATION, "kith_job_last_run_duration_seconds", GAUGE, MILLI,
           "Duration of the last finished run."),
    FAMILY(JOB_SUCCESS, "kith_job_last_success_timestamp_seconds", GAUGE, MILLI,
           "When the last successful run ended."),
    FAMILY(JOB_NEXT, "kith_job_next_run_timestamp_seconds", GAUGE, MILLI,
           "When the next run is scheduled."),
    FAMILY(VOLUME_SIZE, "kith_volume_size_bytes", GAUGE, WHOLE, "Size of the volume on disk."),
    FAMILY(VOLUME_AVAILABLE, "kith_volume_available", GAUGE, WHOLE,
           "Whether the host of the volume is alive."),
    FAMILY(VOLUME_WANTED, "kith_volume_copies_wanted", GAUGE, WHOLE,
           "Standby copies that the volume's services ask for."),
    FAMILY(VOLUME_COPIES, "kith_volume_copies", GAUGE, WHOLE, "Standby copies on live hosts."),
    FAMILY(VOLUME_AGE, "kith_volume_copy_age_seconds", GAUGE, MILLI,
           "Age of the copy on a standby."),
    FAMILY(BACKUP_AGE, "kith_backup_age_seconds", GAUGE, MILLI,
           "Age of the last backup of the service's oldest replica."),
    FAMILY(CERTIFICATE_EXPIRY, "kith_certificate_expiry_timestamp_seconds", GAUGE, MILLI,
           "When the certificate of the ingress name expires."),
    FAMILY(CERTIFICATE_FAILING, "kith_certificate_failing", GAUGE, WHOLE,
           "Whether the certificate cannot be ordered or has expired."),
    FAMILY(QUEUE_WAITING, "kith_queue_messages_waiting", GAUGE, WHOLE,
           "Messages that no consumer has taken."),
    FAMILY(QUEUE_IN_FLIGHT, "kith_queue_messages_in_flight", GAUGE, WHOLE,
           "Messages that are taken and not acknowledged."),
    FAMILY(QUEUE_DEAD, "kith_queue_dead_letters", GAUGE, WHOLE, "Dead letters of the queue."),
    FAMILY(QUEUE_SIZE, "kith_queue_size_bytes", GAUGE, WHOLE,
           "Size of the messages of the queue on one server."),
    FAMILY(STREAM_MESSAGES, "kith_stream_messages", GAUGE, WHOLE,
           "Messages that the stream keeps."),
    FAMILY(STREAM_DEAD, "kith_stream_dead_letters", GAUGE, WHOLE, "Dead letters of the stream."),
    FAMILY(STREAM_SIZE, "kith_stream_size_bytes", GAUGE, WHOLE,
           "Size of the messages of the stream on one server."),
    FAMILY(EXPORT_SENT, "kith_telemetry_sent_total", COUNTER, WHOLE,
           "Log records, data points or spans that the receiver accepted."),
    FAMILY(EXPORT_DROPPED, "kith_telemetry_dropped_total", COUNTER, WHOLE,
           "Log records, data points or spans that were given up."),
    FAMILY(EXPORT_FAILING, "kith_telemetry_failing", GAUGE, WHOLE,
           "Whether the last attempt to export has failed."),
    FAMILY(OMITTED, "kith_metrics_omitted_objects", GAUGE, WHOLE,
           "Services, instances and other objects beyond the limits of one scrape."),
};

struct point_collector {
    struct buf points[FAMILIES];    /* arrays of struct metric_point */
    struct metric_point next_point; /* template with the labels of the current object */
    int64_t started_ms;
};

static void begin_object(struct point_collector *pc, const char *label, struct bytes name,
                         struct bytes stack)
{
    pc->next_point = (struct metric_point){.labels = {{label, name}, {"stack", stack}},
                                           .since_ms = pc->started_ms};
}

static void set_last_label(struct point_collector *pc, const char *label, struct bytes value)
{
    pc->next_point.labels[METRIC_LABELS_MAX - 1] = (struct metric_label){label, value};
}

static void add_point(struct point_collector *pc, enum family_id id, uint64_t value)
{
    pc->next_point.value = value;
    buf_append(&pc->points[id], &pc->next_point, sizeof(pc->next_point));
}

/* For values where 0 means absent: these get no point. */
static void add_unless_zero(struct point_collector *pc, enum family_id id, uint64_t value)
{
    if (value)
        add_point(pc, id, value);
}

static void add_service(struct point_collector *pc, const struct service_metrics *s)
{
    begin_object(pc, "service", s->service, s->stack);
    add_point(pc, SERVICE_DESIRED, s->desired);
    add_point(pc, SERVICE_RUNNING, s->running);
    add_point(pc, SERVICE_HEALTHY, s->healthy);
    add_point(pc, SERVICE_COMPLETED, s->completed);
}

static void add_instance(struct point_collector *pc, const struct instance_metrics *i)
{
    begin_object(pc, "service", i->service, i->stack);
    set_last_label(pc, "slot", i->slot);
    pc->next_point.since_ms = i->created_ms;
    add_point(pc, INSTANCE_HEALTHY, i->healthy);
    add_unless_zero(pc, INSTANCE_START, (uint64_t)i->started_ms);
    add_point(pc, INSTANCE_RESTARTS, i->restarts);
    add_unless_zero(pc, INSTANCE_LIMIT, i->memory_limit_bytes);
    if (!i->measured)
        return;
    pc->next_point.since_ms = i->created_ms > pc->started_ms ? i->created_ms : pc->started_ms;
    add_point(pc, INSTANCE_CPU, i->cpu_us);
    add_unless_zero(pc, INSTANCE_MEMORY, i->memory_bytes);
}

static void add_mesh(struct point_collector *pc, const struct mesh_metrics *m)
{
    begin_object(pc, "service", m->service, m->stack);
    add_point(pc, MESH_ENDPOINTS, m->endpoints);
    add_point(pc, MESH_EJECTED, m->ejected);
}

static void add_traffic(struct point_collector *pc, const struct mesh_traffic *t)
{
    static const char *const classes[MESH_TRAFFIC_RESPONSES_MAX_ITEMS] = {"none", "1xx", "2xx",
                                                                          "3xx",  "4xx", "5xx"};

    begin_object(pc, "service", t->service, t->stack);
    add_point(pc, t->ingress ? INGRESS_ERRORS : MESH_ERRORS, t->errors);
    add_point(pc, t->ingress ? INGRESS_RETRIES : MESH_RETRIES, t->retries);
    add_unless_zero(pc, MESH_UNLOGGED, t->unlogged);
    pc->next_point.buckets = t->buckets;
    if (t->buckets_n == LATENCY_BUCKETS)
        add_point(pc, t->ingress ? INGRESS_DURATION : MESH_DURATION, t->sum_us);
    pc->next_point.buckets = NULL;
    for (uint32_t i = 0; i < t->responses_n; i++) {
        set_last_label(pc, "class", bytes_str(classes[i]));
        add_unless_zero(pc, t->ingress ? INGRESS_REQUESTS : MESH_REQUESTS, t->responses[i]);
    }
}

static void add_job(struct point_collector *pc, const struct job_metrics *j)
{
    begin_object(pc, "service", j->service, j->stack);
    add_point(pc, JOB_ACTIVE, j->active);
    add_unless_zero(pc, JOB_SUCCESS, (uint64_t)j->succeeded_ms);
    add_unless_zero(pc, JOB_NEXT, (uint64_t)j->next_ms);
    if (!j->finished)
        return;
    add_point(pc, JOB_FAILED, j->failed);
    add_point(pc, JOB_DURATION, j->duration_ms);
}

static void add_volume(struct point_collector *pc, const struct volume_metrics *v)
{
    uint32_t live = 0;

    begin_object(pc, "volume", v->name, v->stack);
    add_unless_zero(pc, VOLUME_SIZE, v->bytes);
    add_point(pc, VOLUME_AVAILABLE, v->available);
    /* These series were released without the label `stack`. */
    begin_object(pc, "volume", v->name, (struct bytes){0});
    for (uint32_t i = 0; i < v->copies_n; i++)
        live += v->copies[i].up && v->copies[i].time_ms;
    if (v->copies_wanted) {
        add_point(pc, VOLUME_WANTED, v->copies_wanted);
        add_point(pc, VOLUME_COPIES, live);
    }
    for (uint32_t i = 0; i < v->copies_n; i++) {
        set_last_label(pc, "host", v->copies[i].host);
        if (v->copies[i].time_ms)
            add_point(pc, VOLUME_AGE, v->copies[i].age_ms);
    }
}

static void add_backup(struct point_collector *pc, const struct backup_metrics *b)
{
    begin_object(pc, "service", b->service, (struct bytes){0});
    if (b->complete)
        add_point(pc, BACKUP_AGE, b->age_ms);
}

static void add_certificate(struct point_collector *pc, const struct certificate_metrics *c)
{
    begin_object(pc, "service", c->service, c->stack);
    set_last_label(pc, "name", c->name);
    add_unless_zero(pc, CERTIFICATE_EXPIRY, (uint64_t)c->expires_ms);
    add_point(pc, CERTIFICATE_FAILING, c->failing);
}

static void add_queue(struct point_collector *pc, const struct queue_metrics *q)
{
    static const struct {
        const char *metric;
        enum family_id id;
        bool stream;
    } known[] = {
        {"waiting", QUEUE_WAITING, false},   {"taken", QUEUE_IN_FLIGHT, false},
        {"dead", QUEUE_DEAD, false},         {"bytes", QUEUE_SIZE, false},
        {"messages", STREAM_MESSAGES, true}, {"dead", STREAM_DEAD, true},
        {"bytes", STREAM_SIZE, true},
    };

    begin_object(pc, q->stream ? "stream" : "queue", q->name, (struct bytes){0});
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (known[i].stream == q->stream && bytes_equal_str(q->metric, known[i].metric))
            add_point(pc, known[i].id, q->value);
    }
}

static void add_export(struct point_collector *pc, const struct export_status *e)
{
    begin_object(pc, "sink", bytes_str(telemetry_sink_name(e->sink)), (struct bytes){0});
    add_point(pc, EXPORT_SENT, e->sent);
    add_point(pc, EXPORT_DROPPED, e->dropped);
    add_point(pc, EXPORT_FAILING, e->failing_ms != 0);
}

static void collect_points(struct point_collector *pc, const struct metrics_report *r)
{
    add_point(pc, OMITTED, r->omitted);
    for (uint32_t i = 0; i < r->services_n; i++)
        add_service(pc, &r->services[i]);
    for (uint32_t i = 0; i < r->instances_n; i++)
        add_instance(pc, &r->instances[i]);
    for (uint32_t i = 0; i < r->mesh_n; i++)
        add_mesh(pc, &r->mesh[i]);
    for (uint32_t i = 0; i < r->traffic_n; i++)
        add_traffic(pc, &r->traffic[i]);
    for (uint32_t i = 0; i < r->jobs_n; i++)
        add_job(pc, &r->jobs[i]);
    for (uint32_t i = 0; i < r->volumes_n; i++)
        add_volume(pc, &r->volumes[i]);
    for (uint32_t i = 0; i < r->backups_n; i++)
        add_backup(pc, &r->backups[i]);
    for (uint32_t i = 0; i < r->certificates_n; i++)
        add_certificate(pc, &r->certificates[i]);
    for (uint32_t i = 0; i < r->queues_n; i++)
        add_queue(pc, &r->queues[i]);
    for (uint32_t i = 0; i < r->exports_n; i++)
        add_export(pc, &r->exports[i]);
}

size_t metric_families_list(const struct metric_family **ret, const struct metrics_report *report,
                            struct arena *mem)
{
    struct metric_family *all = arena_array(mem, FAMILIES, sizeof(*all));
    struct point_collector pc = {.started_ms = report->started_ms};

    collect_points(&pc, report);
    for (size_t i = 0; i < FAMILIES; i++) {
        struct metric_point *points = arena_alloc(mem, pc.points[i].len + 1);

        all[i] = families[i];
        all[i].points = points;
        all[i].points_n = pc.points[i].len / sizeof(*points);
        if (all[i].points_n)
            memcpy(points, pc.points[i].data, pc.points[i].len);
        buf_deinit(&pc.points[i]);
    }
    *ret = all;
    return FAMILIES;
}
