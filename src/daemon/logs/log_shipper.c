#include "daemon/logs/log_shipper.h"

#include "daemon/logs/log_socket.h"
#include "daemon/telemetry/otlp_sender.h"
#include "lib/os/clock.h"

#include <poll.h>

#define BATCH_BYTES_MIN (4u << 10)
#define LOST_OUTPUT                                                                                \
    "output was lost before it could be shipped; the receiver got a line for each gap"

struct shipper {
    struct telemetry_task *task;
    struct log_cursors *cursors;
    struct log_batch batch;
    size_t batch_bytes;
};

static struct shipper shipper_new(struct telemetry_task *task)
{
    struct shipper s = {.task = task, .batch_bytes = LOG_SHIPPER_BYTES};

    s.cursors = log_cursors_new(arena_printf(&s.batch.mem, "%s/run", task->data),
                                telemetry_sink_name(task->sink),
                                telemetry_rules_since_ms(&task->config->settings, task->sink));
    return s;
}

static void shipper_deinit(struct shipper *s)
{
    log_cursors_free(s->cursors);
    arena_deinit(&s->batch.mem);
}

static bool read_batch(struct shipper *s)
{
    const char *why = log_cursors_read(s->cursors, &s->batch, s->batch_bytes);

    if (why)
        telemetry_on_failure(s->task, why);
    return s->batch.records > 0;
}

/* Returns false if the task must stop. With `idle`, sleeps until an instance prints. */
static bool await_output(const struct shipper *s, bool idle)
{
    struct pollfd fds[] = {{.fd = s->task->stop_fd, .events = POLLIN},
                           {.fd = log_cursors_fd(s->cursors), .events = POLLIN}};

    if (idle && fds[1].fd >= 0)
        (void)poll(fds, 2, -1);
    return telemetry_sleep(s->task, s->batch.full ? 0 : LOG_SHIPPER_PAUSE);
}

/* ---- OTLP ---- */

/* Whether the receiver rejected the records themselves. After other errors, such as a wrong token or URL, the
 * records wait on disk until the error is fixed. */
static bool is_payload_error(const struct otlp_outcome *o)
{
    return o->status == 400 || o->status == 413 || o->status == 422;
}

/* Returns how long to wait before the next request. */
static kith_time post_batch(struct shipper *s, struct otlp_sender *sender)
{
    struct buf body = {0};

    log_encode_otlp(&body, &s->batch, s->task->config, clock_wall_us() / KITH_MS);
    struct otlp_outcome o = otlp_sender_post(sender, buf_bytes(&body), s->batch.records);

    buf_deinit(&body);
    if (o.verdict == OTLP_RETRY || o.verdict == OTLP_CANCELLED)
        return o.retry_us;
    if (o.verdict == OTLP_REJECTED && !is_payload_error(&o))
        return OTLP_BACKOFF_MAX;
    if (o.status == 413 && s->batch.records > 1 && s->batch_bytes > BATCH_BYTES_MIN) {
        s->batch_bytes /= 2;
        return 0;
    }
    if (o.verdict == OTLP_REJECTED)
        telemetry_on_dropped(s->task, s->batch.records, /* why= */ NULL);
    else if (s->batch.gaps)
        telemetry_on_dropped(s->task, s->batch.gaps, LOST_OUTPUT);
    log_cursors_mark_sent(s->cursors);
    log_cursors_save(s->cursors);
    return 0;
}

void log_shipper_run_otlp(struct telemetry_task *task)
{
    struct shipper s = shipper_new(task);
    struct otlp_sender *sender = otlp_sender_new(task);

    while (await_output(&s, /* idle= */ true)) {
        if (read_batch(&s))
            (void)telemetry_sleep(task, post_batch(&s, sender));
    }
    otlp_sender_free(sender);
    shipper_deinit(&s);
}

/* ---- syslog and journald ---- */

struct tally {
    uint64_t records, gaps;
};

struct socket_shipper {
    struct shipper base;
    struct log_socket socket;
    struct tally sent, settling; /* in the stages of log_cursors.h */
    kith_time settle_us;
};

static bool is_settled(const struct socket_shipper *s)
{
    return !s->sent.records && !s->settling.records;
}

static void advance_stages(struct socket_shipper *s)
{
    if (s->settling.records)
        telemetry_on_sent(s->base.task, s->settling.records);
    if (s->settling.gaps)
        telemetry_on_dropped(s->base.task, s->settling.gaps, LOST_OUTPUT);
    log_cursors_settle(s->base.cursors);
    s->settling = s->sent;
    s->sent = (struct tally){0};
    s->settle_us = clock_now_us() + LOG_SHIPPER_SETTLE;
}

static bool send_batch(struct socket_shipper *s)
{
    const struct log_batch *batch = &s->base.batch;
    struct log_messages messages = {0};

    log_encode_messages(&messages, s->socket.framing, batch, s->base.task->config);
    bool sent = log_socket_send(&s->socket, &messages);

    log_messages_deinit(&messages);
    if (!sent)
        return false;
    log_cursors_mark_sent(s->base.cursors);
    s->sent.records += batch->records;
    s->sent.gaps += batch->gaps;
    return true;
}

/* Returns false if the connection has failed. */
static bool ship_to_socket(struct socket_shipper *s)
{
    if (!is_settled(s) && !log_socket_check(&s->socket))
        return false;
    if (clock_now_us() >= s->settle_us)
        advance_stages(s);
    return !read_batch(&s->base) || send_batch(s);
}

void log_shipper_run_socket(struct telemetry_task *task)
{
    struct socket_shipper s = {.base = shipper_new(task)};

    log_socket_init(&s.socket, task);
    while (await_output(&s.base, is_settled(&s))) {
        if (is_settled(&s))
            log_socket_check_idle(&s.socket);
        if (ship_to_socket(&s))
            continue;
        log_cursors_rewind(s.base.cursors);
        s.sent = s.settling = (struct tally){0};
        (void)telemetry_sleep(task, LOG_SHIPPER_RETRY);
    }
    /* Otherwise each restart and each change of the settings would repeat lines. */
    if (!is_settled(&s) && log_socket_check(&s.socket))
        log_cursors_save(s.base.cursors);
    log_socket_close(&s.socket);
    shipper_deinit(&s.base);
}
