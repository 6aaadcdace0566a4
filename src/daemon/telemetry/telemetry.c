#include "daemon/telemetry/telemetry.h"
#include "core/pki/keys.h"
#include "core/wire/telemetry_rules.h"
#include "core/wire/text.h"
#include "daemon/actor_message.h"
#include "daemon/logs/log_shipper.h"
#include "daemon/telemetry/otlp_tasks.h"
#include "daemon/telemetry/task.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

static void (*const task_functions[TELEMETRY_SINKS])(struct telemetry_task *task) = {
    [TELEMETRY_SINK_OTLP_LOGS] = log_shipper_run_otlp,
    [TELEMETRY_SINK_JOURNALD] = log_shipper_run_socket,
    [TELEMETRY_SINK_SYSLOG] = log_shipper_run_socket,
    [TELEMETRY_SINK_OTLP_METRICS] = metrics_task_run,
    [TELEMETRY_SINK_OTLP_TRACES] = traces_task_run,
};

struct sink {
    struct telemetry_task task; /* must be first: sink_of() casts a task to its sink */
    struct telemetry *exporter;
    struct job *config; /* the task's own copy; NULL: there is no thread */
    pthread_t thread;

    /* Under the lock: */
    bool stopping;
    int input_fd; /* eventfd that wakes the task; -1: no task */
    struct buf input;
    uint64_t input_items;
    struct export_status status; /* its error text is stored in `error` */
    char error[EXPORT_STATUS_ERROR_MAX + 1];
    kith_time next_log_us; /* earliest time for logging another error */
    bool logged;           /* the current failure has been logged */
};

struct telemetry {
    struct job *config; /* NULL: nothing is exported */
    struct sink sinks[TELEMETRY_SINKS];

    pthread_mutex_t lock;
    uint32_t enabled_sinks; /* TELEMETRY_SINK_BIT()s */
    uint32_t sample_ppm;
    bool changed; /* since the last telemetry_poll() */
};

static struct sink *sink_of(struct telemetry_task *task)
{
    return (struct sink *)task;
}

static bool is_enabled(const struct sink *s)
{
    return (s->exporter->enabled_sinks & TELEMETRY_SINK_BIT(s->task.sink)) != 0;
}

/* ---- the state of a sink ---- */

/* Records the error, and returns whether the rate limit allows logging it. The caller holds the lock, and logs after
 * releasing it. */
static bool set_error(struct sink *s, const char *why)
{
    struct arena mem = {0};
    struct bytes text = wire_text_sanitize(&mem, bytes_str(why), sizeof s->error - 1);
    kith_time now_us = clock_now_us();
    snprintf(s->error, sizeof s->error, BYTES_FMT, BYTES_ARG(text));
    arena_deinit(&mem);
    if (now_us < s->next_log_us)
        return false;
    s->next_log_us = now_us + TELEMETRY_LOG_US;
    return true;
}

void telemetry_on_sent(struct telemetry_task *task, uint64_t items)
{
    struct sink *s = sink_of(task);
    pthread_mutex_lock(&s->exporter->lock);
    bool recovered = s->logged;
    s->status.sent += items;
    s->status.delivered = !s->stopping;
    s->status.failing_ms = 0;
    s->logged = false;
    s->exporter->changed = true;
    pthread_mutex_unlock(&s->exporter->lock);
    if (recovered)
        log_line(LOG_INFO_, "telemetry: %s works again", telemetry_sink_name(task->sink));
}

void telemetry_on_failure(struct telemetry_task *task, const char *why)
{
    struct sink *s = sink_of(task);
    pthread_mutex_lock(&s->exporter->lock);
    bool should_log = !s->stopping && set_error(s, why);
    if (!s->stopping && s->status.failing_ms == 0)
        s->status.failing_ms = clock_wall_us() / KITH_MS;
    s->logged = s->logged || should_log;
    s->exporter->changed = true;
    pthread_mutex_unlock(&s->exporter->lock);
    if (should_log)
        log_line(LOG_WARN_, "telemetry: %s fails: %s", telemetry_sink_name(task->sink), why);
}

void telemetry_on_dropped(struct telemetry_task *task, uint64_t items, const char *why)
{
    struct sink *s = sink_of(task);
    pthread_mutex_lock(&s->exporter->lock);
    /* Keep a failing sink's error: it is the cause of the loss, and so more useful. */
    bool should_log = why != NULL && s->status.failing_ms == 0 && set_error(s, why);
    s->status.dropped += items;
    s->exporter->changed = true;
    pthread_mutex_unlock(&s->exporter->lock);
    if (should_log)
        log_line(LOG_WARN_, "telemetry: %s: %s", telemetry_sink_name(task->sink), why);
}

/* ---- waiting, and input ---- */

static int timeout_ms(kith_time us)
{
    return us == KITH_NEVER ? -1 : (int)kith_time_min((us + KITH_MS - 1) / KITH_MS, INT_MAX);
}

bool telemetry_sleep(struct telemetry_task *task, kith_time us)
{
    struct pollfd stop = {.fd = task->stop_fd, .events = POLLIN};
    return poll(&stop, 1, timeout_ms(us > 0 ? us : 0)) <= 0;
}

uint64_t telemetry_take_input(struct telemetry_task *task, struct buf *ret, kith_time us)
{
    struct sink *s = sink_of(task);
    struct pollfd fds[] = {{.fd = task->stop_fd, .events = POLLIN},
                           {.fd = s->input_fd, .events = POLLIN}};
    eventfd_t count;
    if (!telemetry_has_input(task) || us != KITH_NEVER)
        (void)poll(fds, sizeof fds / sizeof *fds, timeout_ms(us));
    buf_deinit(ret);
    pthread_mutex_lock(&s->exporter->lock);
    (void)eventfd_read(s->input_fd, &count);
    /* A stopping task leaves the input to its successor. */
    uint64_t items = s->stopping ? 0 : s->input_items;
    if (items > 0) {
        *ret = s->input;
        s->input = (struct buf){0};
        s->input_items = 0;
    }
    pthread_mutex_unlock(&s->exporter->lock);
    return items;
}

bool telemetry_has_input(struct telemetry_task *task)
{
    struct sink *s = sink_of(task);
    pthread_mutex_lock(&s->exporter->lock);
    bool has = s->input_items > 0;
    pthread_mutex_unlock(&s->exporter->lock);
    return has;
}

static void wake_task(const struct sink *s)
{
    if (s->input_fd >= 0)
        (void)eventfd_write(s->input_fd, 1);
}

static void queue_report(struct telemetry *t, struct bytes report)
{
    struct sink *s = &t->sinks[TELEMETRY_SINK_OTLP_METRICS];
    pthread_mutex_lock(&t->lock);
    buf_reset(&s->input);
    buf_append(&s->input, report.data, report.len);
    s->input_items = 1;
    wake_task(s);
    pthread_mutex_unlock(&t->lock);
}

void telemetry_queue_span(struct telemetry *t, struct bytes line)
{
    struct sink *s = &t->sinks[TELEMETRY_SINK_OTLP_TRACES];
    pthread_mutex_lock(&t->lock);
    size_t before = s->input.len;
    bool full = before + line.len >= TELEMETRY_SPANS_BYTES;
    if (is_enabled(s) && !full) {
        buf_append(&s->input, line.data, line.len);
        buf_byte(&s->input, '\n');
        s->input_items++;
    }
    if (before < TELEMETRY_BATCH_BYTES && s->input.len >= TELEMETRY_BATCH_BYTES)
        wake_task(s);
    pthread_mutex_unlock(&t->lock);
    if (full)
        telemetry_on_dropped(&s->task, 1,
                             "spans are dropped, because the receiver does not keep up");
}

bool telemetry_get_sample_rate(struct telemetry *t, uint32_t *ret_ppm)
{
    pthread_mutex_lock(&t->lock);
    bool on = is_enabled(&t->sinks[TELEMETRY_SINK_OTLP_TRACES]);
    *ret_ppm = on ? t->sample_ppm : 0;
    pthread_mutex_unlock(&t->lock);
    return on;
}

/* ---- threads ---- */

static void free_config(struct job **config)
{
    if (*config == NULL)
        return;
    const struct effect_telemetry *e = &(*config)->effects.items[0].telemetry;
    for (uint32_t i = 0; i < e->secrets_n; i++)
        keys_wipe((void *)(uintptr_t)e->secrets[i].data, e->secrets[i].len);
    job_free(*config);
    *config = NULL;
}

static void *run_task(void *arg)
{
    struct telemetry_task *task = arg;
    task_functions[task->sink](task);
    return NULL;
}

static void set_input_fd(struct sink *s, int fd)
{
    pthread_mutex_lock(&s->exporter->lock);
    if (s->input_fd >= 0)
        close(s->input_fd);
    s->input_fd = fd;
    s->stopping = false;
    pthread_mutex_unlock(&s->exporter->lock);
}

static void release_task(struct sink *s)
{
    if (s->task.stop_fd >= 0)
        close(s->task.stop_fd);
    set_input_fd(s, -1);
    free_config(&s->config);
}

/* After a failure, the next telemetry_poll() retries. */
static void start_task(struct sink *s)
{
    char why[128];
    s->config = job_new(&s->exporter->config->effects.items[0]);
    s->task.config = &s->config->effects.items[0].telemetry;
    s->task.stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    set_input_fd(s, eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    int error = s->task.stop_fd < 0 || s->input_fd < 0
                    ? errno
                    : pthread_create(&s->thread, NULL, run_task, &s->task);
    if (error == 0) {
        (void)pthread_setname_np(s->thread, telemetry_sink_name(s->task.sink));
        return;
    }
    release_task(s);
    snprintf(why, sizeof why, "its thread cannot be started: %s", strerror(error));
    telemetry_on_failure(&s->task, why);
}

static void replace_tasks(struct telemetry *t)
{
    for (struct sink *s = t->sinks; s < t->sinks + TELEMETRY_SINKS; s++) {
        if (s->config != NULL && s->stopping && pthread_tryjoin_np(s->thread, NULL) == 0)
            release_task(s);
        if (s->config == NULL && is_enabled(s))
            start_task(s);
    }
}

/* Asks the task to stop, and resets the sink's health, which does not apply to the next receiver. The counters are
 * kept. The caller holds the lock. */
static void stop_task(struct sink *s)
{
    s->stopping = s->config != NULL;
    if (s->stopping)
        (void)eventfd_write(s->task.stop_fd, 1);
    s->status.delivered = s->logged = false;
    s->status.failing_ms = 0;
    s->error[0] = '\0';
    s->next_log_us = 0;
    if (is_enabled(s))
        return;
    buf_deinit(&s->input);
    s->input_items = 0;
}

static void apply_config(struct telemetry *t, const struct effect *e)
{
    pthread_mutex_lock(&t->lock);
    t->enabled_sinks = telemetry_rules_sinks(&e->telemetry.settings);
    t->sample_ppm = e->telemetry.settings.sample_ppm;
    t->changed = true;
    for (struct sink *s = t->sinks; s < t->sinks + TELEMETRY_SINKS; s++)
        stop_task(s);
    pthread_mutex_unlock(&t->lock);
    free_config(&t->config);
    t->config = t->enabled_sinks != 0 ? job_new(e) : NULL;
    replace_tasks(t);
}

/* ---- the peer's thread ---- */

struct telemetry *telemetry_new(const char *data)
{
    struct telemetry *t = mem_alloc(sizeof *t);
    pthread_mutex_init(&t->lock, NULL);
    for (unsigned i = 0; i < TELEMETRY_SINKS; i++)
        t->sinks[i] = (struct sink){.task = {.sink = (enum telemetry_sink)i, .data = data},
                                    .exporter = t,
                                    .input_fd = -1,
                                    .status.sink = (enum telemetry_sink)i};
    return t;
}

void telemetry_free(struct telemetry *t)
{
    for (struct sink *s = t->sinks; s < t->sinks + TELEMETRY_SINKS; s++)
        if (s->config != NULL)
            (void)eventfd_write(s->task.stop_fd, 1);
    for (struct sink *s = t->sinks; s < t->sinks + TELEMETRY_SINKS; s++) {
        if (s->config != NULL) {
            pthread_join(s->thread, NULL);
            release_task(s);
        }
        buf_deinit(&s->input);
    }
    free_config(&t->config);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

void telemetry_handle_effect(struct telemetry *t, const struct effect *e)
{
    if (e->kind == EFFECT_TELEMETRY)
        apply_config(t, e);
    else
        queue_report(t, e->push_metrics.report);
}

bool telemetry_poll(struct telemetry *t, struct telemetry_status *ret, struct arena *mem)
{
    replace_tasks(t);
    pthread_mutex_lock(&t->lock);
    bool changed = t->changed;
    struct export_status *all = changed ? arena_array(mem, TELEMETRY_SINKS, sizeof *all) : NULL;
    *ret = (struct telemetry_status){.exports = all};
    for (const struct sink *s = t->sinks; changed && s < t->sinks + TELEMETRY_SINKS; s++) {
        if (!is_enabled(s))
            continue;
        all[ret->exports_n] = s->status;
        all[ret->exports_n++].error = arena_bytes(mem, bytes_str(s->error));
    }
    t->changed = false;
    pthread_mutex_unlock(&t->lock);
    return changed;
}
