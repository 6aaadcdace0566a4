#include "daemon/metrics/recorder.h"
#include "core/control/services/bus_series.h"
#include "daemon/actor_message.h"
#include "daemon/metrics/anomaly_watch.h"
#include "daemon/metrics/bus_sample.h"
#include "daemon/metrics/demand_watch.h"
#include "daemon/metrics/disk_trend.h"
#include "daemon/metrics/history_answer.h"
#include "daemon/metrics/host_metrics.h"
#include "daemon/metrics/needs.h"
#include "daemon/metrics/usage.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "metrics/store/packed_value.h"

#define USAGES 2 /* CPU and memory */
/* The file's pages are released only every few steps, because faulting them in again is expensive. */
#define RESTS 6

struct recorder {
    const struct recorder_config *config;
    zsock_t *pipe;
    struct host_metrics host;
    struct usage *usage;
    uint64_t lookups;  /* the total at the previous step */
    kith_time at_us;   /* monotonic time of the previous step */
    kith_time next_us; /* wall-clock end of the current step */
    uint64_t over_s;   /* last second of the step that awaits EFFECT_METRICS, or 0 */
    bool said;         /* the warning about too many series */
    unsigned steps;    /* since the file's pages were released */
    struct history_point *points;
    size_t points_n;
    struct metric_usage *usages; /* like `points`, valid only while a step is recorded */
    uint32_t usages_n;
    struct report *next; /* the next EVENT_MEASURE, with the latest values; may be NULL */
    struct disk_trend disk;
    struct anomaly_watch odd;
    struct demand_watch demand;
    struct needs_watch needs;
};

/* ---- writing ---- */

static void add(struct recorder *r, struct bytes series, enum figure_unit unit, uint64_t value,
                bool adds_up)
{
    r->points[r->points_n++] = (struct history_point){
        .series = series, .unit = (uint8_t)unit, .value = value, .adds_up = adds_up};
}

static void add_lookups(struct recorder *r, kith_time since_us)
{
    uint64_t all = r->config->lookups(r->config->arg);
    uint64_t grown = all - r->lookups;
    r->lookups = all;
    add(r, bytes_str("kith/lookups"), FIGURE_UNIT_PER_SECOND,
        since_us > 0 ? grown * 1000 * 1000000 / (uint64_t)since_us : METRIC_NONE,
        /* adds_up= */ false);
}

static void add_usage(struct recorder *r, const struct effect_metrics *e, kith_time since_us,
                      struct arena *mem)
{
    struct usage_sum *sums = arena_array(mem, e->processes_n, sizeof *sums);
    usage_look(r->usage, e->processes, e->processes_n, sums);
    r->usages = arena_array(mem, e->processes_n, sizeof *r->usages);
    r->usages_n = 0;
    for (uint32_t i = 0; i < e->processes_n; i++) {
        const struct bytes of = e->processes[i].of;
        bool known = sums[i].cpu_known && since_us > 0;
        if (known)
            r->usages[r->usages_n++] = (struct metric_usage){.instance = e->processes[i].instance,
                                                             .cpu_us = sums[i].cpu_us,
                                                             .memory_bytes = sums[i].memory_bytes};
        add(r, bytes_str(arena_printf(mem, BYTES_FMT "/cpu", BYTES_ARG(of))), FIGURE_UNIT_PERCENT,
            known ? sums[i].cpu_us * 100000 / (uint64_t)since_us : METRIC_NONE,
            /* adds_up= */ false);
        add(r, bytes_str(arena_printf(mem, BYTES_FMT "/memory", BYTES_ARG(of))), FIGURE_UNIT_BYTES,
            sums[i].memory_bytes > 0 ? sums[i].memory_bytes : METRIC_NONE, /* adds_up= */ false);
    }
}

/* A host runs at most one message bus server. */
static void add_bus(struct recorder *r, const struct effect_metrics *e, struct arena *mem)
{
    size_t n = 0;
    for (uint32_t i = 0; i < e->processes_n && n == 0; i++)
        n = bus_sample_read(r->points + r->points_n, r->config->data, e->processes[i].of,
                            (int64_t)r->over_s * 1000, mem);
    r->points_n += n;
}

static void tell(struct event_measure *m, struct metric_value *figures, const char *series,
                 uint64_t value)
{
    figures[m->figures_n++] =
        (struct metric_value){.series = bytes_str(series), .value = value, .unit = FIGURE_UNIT_MS};
}

/* Builds the next EVENT_MEASURE, for alerts: the points collected so far, the time until the disk is full and the
 * certificate expires, anomalies, forecasts and resource needs. */
static void keep_for_alerts(struct recorder *r, const struct effect_metrics *e, size_t first_usage)
{
    struct report *next = report_new(EVENT_MEASURE);
    struct event_measure *m = &next->event.measure;
    struct metric_value *figures =
        arena_array(&next->mem,
                    r->points_n + 2 + DEMAND_WATCH_MAX + (e->odd_n > 0 ? ANOMALY_WATCH_MAX : 0) +
                        (e->needs_n > 0 ? NEEDS_MAX : 0),
                    sizeof *figures);
    uint64_t full_in =
        disk_trend_full_in(&r->disk, history_file_content(r->config->file), r->over_s);
    int64_t ends_s = r->config->certificate_ends_s();
    int64_t left_us = (ends_s - (int64_t)r->over_s) * KITH_SEC;
    for (; m->figures_n < r->points_n; m->figures_n++) {
        const struct history_point *p = &r->points[m->figures_n];
        figures[m->figures_n] = (struct metric_value){.series = arena_bytes(&next->mem, p->series),
                                                      .value = p->value,
                                                      .unit = (enum figure_unit)p->unit};
    }
    for (uint32_t i = 0; i < e->processes_n; i++)
        figures[first_usage + USAGES * (size_t)i].starting = e->processes[i].starting;
    if (full_in != METRIC_NONE)
        tell(m, figures, "host/disk_full_in", full_in);
    if (ends_s > 0)
        tell(m, figures, "kith/certificate_left", left_us > 0 ? (uint64_t)left_us : 0);
    m->figures_n += anomaly_watch_look(&r->odd, history_file_content(r->config->file), e->odd,
                                       e->odd_n, r->over_s, figures + m->figures_n, &next->mem);
    m->figures_n += demand_watch_look(&r->demand, history_file_content(r->config->file), r->over_s,
                                      figures + m->figures_n, &next->mem);
    m->figures_n += needs_watch_look(&r->needs, history_file_content(r->config->file), e->needs,
                                     e->needs_n, r->over_s, figures + m->figures_n, &next->mem);
    m->figures = figures;
    struct metric_usage *usages = arena_array(&next->mem, r->usages_n, sizeof *usages);
    for (; m->usages_n < r->usages_n; m->usages_n++)
        usages[m->usages_n] = r->usages[m->usages_n];
    m->usages = usages;
    report_free(r->next);
    r->next = next;
}

static void record(struct recorder *r, const struct effect_metrics *e)
{
    kith_time now_us = clock_now_us(), since_us = r->at_us > 0 ? now_us - r->at_us : 0;
    struct arena mem = {0};
    r->points = arena_array(&mem,
                            HOST_METRICS_MAX + 1 + BUS_SERIES_MAX +
                                USAGES * (size_t)e->processes_n + e->figures_n,
                            sizeof *r->points);
    r->points_n = host_metrics_take(&r->host, now_us, r->points);
    add_lookups(r, since_us);
    size_t first_usage = r->points_n;
    add_usage(r, e, since_us, &mem);
    add_bus(r, e, &mem);
    keep_for_alerts(r, e, first_usage);
    for (uint32_t i = 0; i < e->figures_n; i++)
        add(r, e->figures[i].series, e->figures[i].unit, e->figures[i].value,
            e->figures[i].adds_up);
    size_t refused =
        history_add(history_file_content(r->config->file), r->over_s, r->points, r->points_n);
    if (++r->steps == RESTS) {
        history_file_rest(r->config->file);
        r->steps = 0;
    }
    if (refused > 0 && !r->said)
        log_line(LOG_WARN_, "the history is limited to %u series: %zu are not recorded",
                 (unsigned)history_shape.columns, refused);
    r->said = r->said || refused > 0;
    r->at_us = now_us;
    r->over_s = 0;
    arena_deinit(&mem);
}

/* ---- reading ---- */

static const char *answer(const struct recorder *r, struct bytes payload, struct buf *ret,
                          struct arena *mem)
{
    struct history_values values;
    struct get_history question;
    struct wire_error err;
    if (get_history_decode(&question, payload, mem, &err) != 0)
        return "the query is invalid";
    const char *why = history_answer(history_file_content(r->config->file), &question,
                                     clock_wall_us() / KITH_MS, &values, mem);
    if (why != NULL)
        return why;
    values.node = r->config->node;
    values.node_name = bytes_str(r->config->name);
    history_values_encode(ret, &values);
    history_file_rest(r->config->file);
    return NULL;
}

static void read_for(const struct recorder *r, const struct effect_read_history *e)
{
    struct report *report = report_new(EVENT_HISTORY_READ);
    struct event_history_read *ret = &report->event.history_read;
    struct arena mem = {0};
    struct buf out = {0};
    const char *why = answer(r, e->question, &out, &mem);
    ret->request = e->request;
    ret->why = why != NULL ? bytes_str(why) : (struct bytes){0};
    ret->answer = arena_bytes(&report->mem, buf_bytes(&out));
    mail_send(r->pipe, report);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- the thread ---- */

static void take(struct recorder *r, struct job *j)
{
    const struct effect *e = &j->effects.items[0];
    if (e->kind == EFFECT_METRICS && r->over_s > 0)
        record(r, &e->figures);
    else if (e->kind == EFFECT_READ_HISTORY)
        read_for(r, &e->read_history);
    job_free(j);
}

/* Derived from the current time, so that it also works after the clock was set back. */
static void plan(struct recorder *r, kith_time wall_us)
{
    const kith_time step_us = RECORDER_STEP_S * KITH_SEC;
    r->next_us = (wall_us / step_us + 1) * step_us;
}

static void measure(struct recorder *r)
{
    const kith_time step_us = RECORDER_STEP_S * KITH_SEC;
    kith_time wall_us = clock_wall_us();
    if (wall_us < r->next_us && wall_us >= r->next_us - step_us)
        return;
    bool waits = r->over_s > 0; /* no response for a whole step, which leaves a gap */
    r->over_s = (uint64_t)(wall_us / step_us) * RECORDER_STEP_S - 1;
    plan(r, wall_us);
    if (waits)
        return;
    mail_send(r->pipe, r->next != NULL ? r->next : report_new(EVENT_MEASURE));
    r->next = NULL;
}

static int wait_ms(const struct recorder *r)
{
    kith_time left_us = r->next_us - clock_wall_us();
    return left_us > 0 && left_us < RECORDER_STEP_S * KITH_SEC ? (int)(left_us / KITH_MS) + 1 : 1;
}

static void actor(zsock_t *pipe, void *arg)
{
    const struct recorder_config *config = arg;
    struct recorder r = {.config = config, .pipe = pipe, .host = {.data = config->data}};
    struct history_point first[HOST_METRICS_MAX];
    bool end = false;
    r.usage = usage_new();
    r.at_us = clock_now_us();
    host_metrics_take(&r.host, r.at_us, first); /* the baseline for rates */
    plan(&r, clock_wall_us());
    zsock_signal(pipe, 0);
    while (!end) {
        zmq_pollitem_t item = {.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN};
        zmq_poll(&item, 1, wait_ms(&r));
        for (struct job *j; (j = mail_receive(pipe, &end)) != NULL;)
            take(&r, j);
        measure(&r);
    }
    shell_host_sampler_deinit(&r.host.sampler);
    usage_free(r.usage);
    anomaly_watch_deinit(&r.odd);
    needs_watch_deinit(&r.needs);
    demand_watch_deinit(&r.demand);
    report_free(r.next);
    mail_end(pipe);
}

zactor_t *recorder_new(const struct recorder_config *config)
{
    return zactor_new(actor, (void *)(uintptr_t)config);
}
