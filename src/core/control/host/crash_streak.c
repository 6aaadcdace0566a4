#include "core/control/host/crash_streak.h"

#include "core/wire/text.h"

#define RECOVERY_MARGIN (2 * KITH_SEC)

static bool is_current(const struct local_instance *i)
{
    return ulid_equal(&i->crashes.version, &i->spec_id) &&
           i->crashes.restart_stamp == i->restart_stamp;
}

static bool has_crashed(const struct local_instance *i)
{
    if (i->unstartable)
        return true;
    if (i->exit_status == INT64_MIN) /* its host went down */
        return false;
    return i->exit_status != 0 || !ulid_equal(&i->healthy_spec, &i->spec_id);
}

void crash_streak_on_started(struct local_instance *i, kith_time now_us)
{
    i->crashes.started_us = now_us;
}

void crash_streak_on_exit(struct local_instance *i, const char *how, kith_time now_us)
{
    struct crash_streak *streak = &i->crashes;
    kith_time uptime_us = streak->started_us ? now_us - streak->started_us : 0;
    struct arena mem = {0};
    struct bytes text = wire_text_sanitize(&mem, bytes_str(how), INSTANCE_ROW_LAST_EXIT_MAX);

    if (!is_current(i) || !has_crashed(i) || uptime_us >= CRASH_STREAK_UPTIME)
        *streak = (struct crash_streak){.version = i->spec_id, .restart_stamp = i->restart_stamp};
    if (streak->count)
        streak->longest_us = kith_time_max(streak->longest_us, uptime_us);
    streak->count += has_crashed(i);
    streak->started_us = 0;
    streak->recovered = false;
    buf_reset(&i->last_exit);
    buf_append(&i->last_exit, text.data, text.len);
    arena_deinit(&mem);
}

kith_time crash_streak_tick(struct context *c, struct turn *t, struct local_instance *i)
{
    struct crash_streak *streak = &i->crashes;

    if (i->phase != PHASE_UP || !crash_streak_count(i))
        return KITH_NEVER;
    kith_time due_us = streak->started_us +
                       kith_time_min(2 * streak->longest_us + RECOVERY_MARGIN, CRASH_STREAK_UPTIME);

    if (t->now_us < due_us)
        return due_us;
    streak->recovered = true;
    local_instance_publish(c, t, i);
    return KITH_NEVER;
}

uint32_t crash_streak_count(const struct local_instance *i)
{
    return is_current(i) && !i->crashes.recovered && !i->done ? i->crashes.count : 0;
}
