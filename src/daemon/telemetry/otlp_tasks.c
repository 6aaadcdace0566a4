#include "daemon/telemetry/otlp_tasks.h"

#include "daemon/telemetry/otlp_metrics.h"
#include "daemon/telemetry/otlp_sender.h"
#include "daemon/telemetry/otlp_spans.h"

/* ---- metrics ---- */

static enum otlp_verdict deliver_points(struct telemetry_task *task, struct otlp_sender *sender,
                                        struct bytes body, uint64_t points)
{
    struct otlp_outcome o;
    do
        o = otlp_sender_post(sender, body, points);
    while (o.verdict == OTLP_RETRY && telemetry_sleep(task, o.retry_us) &&
           !telemetry_has_input(task));
    return o.verdict;
}

static void push_report(struct telemetry_task *task, struct otlp_sender *sender,
                        const struct metrics_report *report, struct arena *mem)
{
    struct otlp_metrics cursor = {.wall_us = report->at_ms * KITH_MS};
    struct buf body = {0};
    bool abandoned = false;
    cursor.families_n = metric_families_list(&cursor.families, report, mem);
    for (uint64_t points; (points = otlp_metrics_encode(&body, &cursor, task->config)) > 0;
         buf_reset(&body)) {
        enum otlp_verdict verdict =
            abandoned ? OTLP_CANCELLED : deliver_points(task, sender, buf_bytes(&body), points);
        abandoned = verdict == OTLP_RETRY || verdict == OTLP_CANCELLED;
        if (verdict != OTLP_ACCEPTED)
            telemetry_on_dropped(task, points, /* why= */ NULL);
    }
    buf_deinit(&body);
}

void metrics_task_run(struct telemetry_task *task)
{
    struct otlp_sender *sender = otlp_sender_new(task);
    struct buf input = {0};
    while (telemetry_sleep(task, 0)) {
        struct arena mem = {0};
        struct metrics_report report;
        struct wire_error err;
        if (telemetry_take_input(task, &input, KITH_NEVER) > 0 &&
            metrics_report_decode(&report, buf_bytes(&input), &mem, &err) == 0)
            push_report(task, sender, &report, &mem);
        arena_deinit(&mem);
    }
    buf_deinit(&input);
    otlp_sender_free(sender);
}

/* ---- traces ---- */

struct span_export {
    struct telemetry_task *task;
    struct otlp_sender *sender;
    bool gave_up; /* an attempt failed while the task was stopping */
};

static bool deliver_spans(struct span_export *e, struct bytes body, uint64_t spans)
{
    while (telemetry_sleep(e->task, 0)) {
        struct otlp_outcome o = otlp_sender_post(e->sender, body, spans);
        if (o.verdict == OTLP_ACCEPTED || o.verdict == OTLP_REJECTED)
            return o.verdict == OTLP_ACCEPTED;
        e->gave_up = o.verdict == OTLP_CANCELLED || !telemetry_sleep(e->task, o.retry_us);
    }
    if (!e->gave_up)
        e->gave_up = otlp_sender_flush(e->sender, body, spans).verdict != OTLP_ACCEPTED;
    return !e->gave_up;
}

static void export_lines(struct span_export *e, struct bytes lines)
{
    struct buf body = {0};
    while (lines.len > 0) {
        buf_reset(&body);
        struct otlp_spans_count count = otlp_spans_encode(&body, &lines, e->task->config);
        if (count.malformed > 0)
            telemetry_on_dropped(e->task, count.malformed, "HAProxy has logged a malformed span");
        if (count.spans > 0 && !deliver_spans(e, buf_bytes(&body), count.spans))
            telemetry_on_dropped(e->task, count.spans, /* why= */ NULL);
    }
    buf_deinit(&body);
}

void traces_task_run(struct telemetry_task *task)
{
    struct span_export e = {.task = task, .sender = otlp_sender_new(task)};
    struct buf lines = {0};
    for (bool last = false; !last && !e.gave_up;) {
        last = !telemetry_sleep(task, 0);
        (void)telemetry_take_input(task, &lines, TRACES_TASK_BATCH_US);
        export_lines(&e, buf_bytes(&lines));
    }
    buf_deinit(&lines);
    otlp_sender_free(e.sender);
}
