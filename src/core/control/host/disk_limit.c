#include "core/control/host/disk_limit.h"

#include "core/control/host/lifecycle.h"
#include "core/control/host/local.h"
#include "core/state/journal.h"

kith_time disk_limit_tick(struct turn *t, struct local *i)
{
    struct disk_watch *d = &i->disk;

    if (i->phase != PHASE_UP || !i->spec->limits.disk_bytes) {
        *d = (struct disk_watch){0};
        return KITH_NEVER;
    }
    if (d->asked_us)
        return KITH_NEVER; /* a measurement is in progress */
    if (!d->next_us)
        d->next_us = t->now_us + DISK_LIMIT_FIRST_DELAY;
    if (t->now_us < d->next_us)
        return d->next_us;
    d->asked_us = t->now_us;
    effects_add(t->out, &(struct effect){.kind = EFFECT_SIZE, .size.id = i->id});
    return KITH_NEVER;
}

static void report_usage(struct context *c, struct turn *t, struct local *i, uint64_t bytes)
{
    local_set_reason(i, "its directory uses %llu of the %llu MiB that resources.limits.disk allows",
                     (unsigned long long)(bytes >> 20),
                     (unsigned long long)(i->spec->limits.disk_bytes >> 20));
    local_write(c, t, i);
    journal_add(t->journal, t->wall_us / KITH_MS, "disk-limit", i->spec->name, BYTES_FMT,
                BYTES_ARG(buf_bytes(&i->reason)));
}

static void stop_as_failed(struct context *c, struct turn *t, struct local *i)
{
    struct buf why = {0};

    buf_printf(&why, "stops: " BYTES_FMT, BYTES_ARG(buf_bytes(&i->reason)));
    lifecycle_stop(c, t, i, /* restart= */ false, buf_cstr(&why));
    i->final_state = INSTANCE_STATE_FAILED;
    buf_deinit(&why);
}

void disk_limit_on_measured(struct context *c, struct turn *t, struct local *i, uint64_t bytes)
{
    struct disk_watch *d = &i->disk;

    if (i->phase != PHASE_UP || !d->asked_us)
        return;
    uint64_t limit = i->spec->limits.disk_bytes;
    kith_time took_us = t->now_us - d->asked_us;
    kith_time wait_us = bytes >= limit / 2 ? DISK_LIMIT_NEAR : DISK_LIMIT_INTERVAL;

    d->asked_us = 0;
    d->next_us =
        t->now_us + (took_us * DISK_LIMIT_SHARE > wait_us ? took_us * DISK_LIMIT_SHARE : wait_us);
    bool near_limit = bytes >= limit / 100 * DISK_LIMIT_WARN;

    if (near_limit && (!d->warned || bytes > limit))
        report_usage(c, t, i, bytes);
    d->warned = near_limit;
    if (bytes > limit)
        stop_as_failed(c, t, i);
}
