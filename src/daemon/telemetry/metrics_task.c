#include "daemon/telemetry/metrics_task.h"
#include "daemon/telemetry/otlp_metrics.h"
#include "daemon/telemetry/otlp_sender.h"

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
    struct otlp_metrics left = {.wall_us = report->at_ms * KITH_MS};
    struct buf body = {0};
    bool abandoned = false;
    left.families_n = metric_families_list(&left.families, report, mem);
    for (uint64_t points; (points = otlp_metrics_encode(&body, &left, task->config)) > 0;
         buf_reset(&body)) {
        enum otlp_verdict verdict =
            abandoned ? OTLP_CANCELLED : deliver_points(task, sender, buf_bytes(&body), points);
        abandoned = verdict == OTLP_RETRY || verdict == OTLP_CANCELLED;
        if (verdict != OTLP_ACCEPTED)
            telemetry_dropped(task, points, /* why= */ NULL);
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
