#include "core/control/host/disk_limit.h"

#include "core/control/host/lifecycle.h"
#include "core/control/host/local_instance.h"
#include "core/state/journal.h"

kith_time disk_limit_tick(struct turn *t, struct local_instance *i)
{
    struct disk_usage_poll *d = &i->disk;

    if (i->phase != PHASE_UP || !i->spec->limits.disk_bytes) {
        *d = (struct disk_usage_poll){0};
        return KITH_NEVER;
    }
    if (d->requested_us)
        return KITH_NEVER; /* a measurement is in progress */
    if (!d->next_us)
        d->next_us = t->now_us + DISK_LIMIT_FIRST_DELAY;
    if (t->now_us < d->next_us)
        return d->next_us;
    d->requested_us = t->now_us;
    effects_add(t->out, &(struct effect){.kind = EFFECT_MEASURE_DISK, .measure_disk.id = i->id});
    return KITH_NEVER;
}

static void report_usage(struct context *c, struct turn *t, struct local_instance *i,
                         uint64_t bytes)
{
    local_instance_set_reason(
        i, "its directory uses %llu of the %llu MiB that resources.limits.disk allows",
        (unsigned long long)(bytes >> 20), (unsigned long long)(i->spec->limits.disk_bytes >> 20));
    local_instance_publish(c, t, i);
    journal_add(t->journal, t->wall_us / KITH_MS, "disk-limit", i->spec->name, BYTES_FMT,
                BYTES_ARG(buf_bytes(&i->reason)));
}

static void stop_as_failed(struct context *c, struct turn *t, struct local_instance *i)
{
    struct buf why = {0};

    buf_printf(&why, "stops: " BYTES_FMT, BYTES_ARG(buf_bytes(&i->reason)));
    lifecycle_stop(c, t, i, /* restart= */ false, buf_cstr(&why));
    i->final_state = INSTANCE_STATE_FAILED;
    buf_deinit(&why);
}

void disk_limit_on_measured(struct context *c, struct turn *t, struct local_instance *i,
                            uint64_t bytes)
{
    struct disk_usage_poll *d = &i->disk;

    if (i->phase != PHASE_UP || !d->requested_us)
        return;
    uint64_t limit = i->spec->limits.disk_bytes;
    kith_time took_us = t->now_us - d->requested_us;
    kith_time wait_us = bytes >= limit / 2 ? DISK_LIMIT_FAST_INTERVAL : DISK_LIMIT_INTERVAL;

    d->requested_us = 0;
    d->next_us =
        t->now_us +
        (took_us * DISK_LIMIT_PAUSE_FACTOR > wait_us ? took_us * DISK_LIMIT_PAUSE_FACTOR : wait_us);
    bool near_limit = bytes >= limit / 100 * DISK_LIMIT_WARN_PERCENT;

    if (near_limit && (!d->warned || bytes > limit))
        report_usage(c, t, i, bytes);
    d->warned = near_limit;
    if (bytes > limit)
        stop_as_failed(c, t, i);
}
