#include "core/control/host/pressure_metrics.h"

#include "core/control/alerts/alert_text.h"
#include "core/control/host/disk_pressure.h"
#include "core/control/host/eviction.h"
#include "core/control/host/memory_pressure.h"
#include "core/control/host/volume_limit.h"

static void name_users(struct metric_value *metric, const struct context *c, struct arena *mem)
{
    struct buf users = {0}, text = {0};

    if (bytes_equal_str(metric->series, "host/memory"))
        memory_pressure_print_users(&users, c);
    else if (bytes_equal_str(metric->series, "host/disk"))
        disk_pressure_print_users(&users, c);
    if (users.len) {
        alert_text_print_value(&text, metric->value, metric->unit);
        buf_printf(&text, " are in use%s", buf_cstr(&users));
        metric->why = arena_bytes(mem, buf_bytes(&text));
    }
    buf_deinit(&users);
    buf_deinit(&text);
}

void pressure_metrics_update(struct alert_inputs *inputs, const struct local_instances *locals,
                             const struct context *c, kith_time now_us)
{
    struct buf *causes = inputs->shortages;

    for (int k = 0; k < SHORTAGE_KINDS; k++)
        buf_reset(&causes[k]);
    memory_pressure_print_kill(&causes[SHORTAGE_MEMORY], c, now_us);
    disk_pressure_print_shortage(&causes[SHORTAGE_DISK], c, now_us);
    eviction_print_recent(&causes[SHORTAGE_EVICTION], locals, c, now_us);
    inputs->volume_permille = volume_limit_print_fullest(&causes[SHORTAGE_VOLUME], locals, c);
    for (uint32_t k = 0; k < inputs->samples_n; k++) {
        if (!inputs->samples[k].why.len)
            name_users(&inputs->samples[k], c, &inputs->mem);
    }
}
