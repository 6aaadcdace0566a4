#include "core/control/healing/slot_monitor.h"

#include "lib/base/mem.h"

void slot_monitors_deinit(struct slot_monitors *m)
{
    mem_free(m->items);
    *m = (struct slot_monitors){0};
}

static struct slot_monitor *find_monitor(const struct slot_monitors *m, const struct ulid *service,
                                         const struct slot *slot)
{
    for (uint32_t i = 0; i < m->count; i++) {
        if (ulid_equal(&m->items[i].service, service) && slot_compare(&m->items[i].slot, slot) == 0)
            return &m->items[i];
    }
    return NULL;
}

bool slot_monitor_has(const struct slot_monitors *m, const struct ulid *service,
                      const struct slot *slot)
{
    return find_monitor(m, service, slot) != NULL;
}

/* Returns NULL if SLOT_MONITOR_MAX slots are tracked already. */
static struct slot_monitor *add_monitor(struct slot_monitors *m, const struct slot_sample *sample)
{
    if (m->count == SLOT_MONITOR_MAX)
        return NULL;
    if (!m->items || m->count == m->capacity) {
        m->capacity = m->capacity * 2 + 8;
        m->items = mem_grow(m->items, m->capacity, sizeof(*m->items));
    }
    m->items[m->count] = (struct slot_monitor){.service = sample->service, .slot = sample->slot};
    return &m->items[m->count++];
}

/* The exits of a newly seen instance may be old. One is counted, and only if the instance is down now. */
static void count_exits(struct slot_monitor *m, const struct slot_sample *sample, kith_time now_us)
{
    uint32_t exits = 0;

    if (!ulid_equal(&m->instance, &sample->instance))
        exits = sample->exits &&
                (sample->state == INSTANCE_STATE_PENDING || sample->state == INSTANCE_STATE_FAILED);
    else if (sample->exits > m->reported_exits)
        exits = sample->exits - m->reported_exits;
    if (now_us - m->last_exit_us > SLOT_CRASH_LOOP_WINDOW)
        m->recent_exits = 0;
    if (exits)
        m->last_exit_us = now_us;
    m->recent_exits += exits;
    m->instance = sample->instance;
    m->reported_exits = sample->exits;
}

void slot_monitor_on_exit(struct slot_monitors *m, const struct slot_sample *sample,
                          kith_time now_us)
{
    struct slot_monitor *monitor = find_monitor(m, &sample->service, &sample->slot);

    if (!monitor)
        monitor = add_monitor(m, sample);
    if (!monitor)
        return;
    bool same_instance = ulid_equal(&monitor->instance, &sample->instance);

    count_exits(monitor, sample, now_us);
    /* Count the exit even if the instance is up again, or its host's version does not report exits. */
    if ((!same_instance || !sample->exits) && monitor->last_exit_us != now_us) {
        monitor->recent_exits++;
        monitor->last_exit_us = now_us;
    }
    monitor->healthy_since_us = 0;
    monitor->sampled_in_pass = true;
}

static void track_since(kith_time *since_us, bool condition, kith_time now_us)
{
    if (!condition)
        *since_us = 0;
    else if (!*since_us)
        *since_us = now_us;
}

static bool is_failing(const struct slot_sample *sample)
{
    return sample->state == INSTANCE_STATE_UNHEALTHY ||
           (sample->partitioned && sample->state == INSTANCE_STATE_STARTING);
}

/* An exit or a move does not clear the failure: the next process must first become healthy. */
static void update_failing(struct slot_monitor *monitor, const struct slot_sample *sample,
                           kith_time now_us)
{
    bool is_starting =
        sample->state == INSTANCE_STATE_PENDING || sample->state == INSTANCE_STATE_STARTING;
    bool failed_before = monitor->failing_since_us || monitor->restarting_since_us ||
                         monitor->recent_exits || sample->exits || sample->previous_failed;
    bool restarting = is_starting && !sample->stateful && !is_failing(sample) && failed_before;

    track_since(&monitor->restarting_since_us, restarting, now_us);
    if (!restarting)
        track_since(&monitor->failing_since_us, is_failing(sample), now_us);
}

const struct slot_monitor *slot_monitor_update(struct slot_monitors *m,
                                               const struct slot_sample *sample, bool keep,
                                               kith_time now_us)
{
    struct slot_monitor *monitor = find_monitor(m, &sample->service, &sample->slot);
    bool stopping =
        sample->state == INSTANCE_STATE_STOPPING || sample->state == INSTANCE_STATE_STOPPED;

    if (!monitor && !keep && (sample->healthy || sample->blocked || stopping))
        return NULL;
    if (!monitor)
        monitor = add_monitor(m, sample);
    if (!monitor)
        return NULL;
    count_exits(monitor, sample, now_us);
    track_since(&monitor->healthy_since_us, sample->healthy, now_us);
    bool stably_healthy =
        monitor->healthy_since_us && now_us - monitor->healthy_since_us >= SLOT_MONITOR_SETTLE;

    track_since(&monitor->unhealthy_since_us, !stably_healthy, now_us);
    if (sample->state != INSTANCE_STATE_RUNNING ||
        (monitor->healthy_since_us &&
         now_us - monitor->healthy_since_us >= SLOT_MONITOR_FAIL_RESET))
        update_failing(monitor, sample, now_us);
    if (sample->blocked)
        monitor->blocked_until_us = now_us + SLOT_MONITOR_GRACE;
    monitor->sampled_in_pass = true;
    return monitor;
}

void slot_monitor_sweep(struct slot_monitors *m, kith_time now_us)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < m->count; i++) {
        struct slot_monitor *monitor = &m->items[i];
        bool recovered =
            monitor->healthy_since_us && now_us - monitor->healthy_since_us >= SLOT_MONITOR_TTL &&
            (!monitor->recent_exits || now_us - monitor->last_exit_us > SLOT_CRASH_LOOP_WINDOW);

        /* The slot may have no host now. */
        bool exited_recently =
            monitor->recent_exits && now_us - monitor->last_exit_us <= SLOT_CRASH_LOOP_WINDOW;

        if ((monitor->sampled_in_pass || exited_recently) && !recovered)
            m->items[kept++] = *monitor;
    }
    m->count = kept;
    for (uint32_t i = 0; i < kept; i++)
        m->items[i].sampled_in_pass = false;
}

bool slot_monitor_is_healthy(const struct slot_monitor *m, kith_time now_us)
{
    return m->healthy_since_us && (m->recent_exits < SLOT_CRASH_LOOP_EXITS ||
                                   now_us - m->last_exit_us >= SLOT_MONITOR_SETTLE);
}

bool slot_monitor_is_crash_looping(const struct slot_monitor *m)
{
    return m->recent_exits >= SLOT_CRASH_LOOP_EXITS && m->unhealthy_since_us;
}

bool slot_monitor_is_hung(const struct slot_monitor *m, kith_time timeout_us, kith_time now_us)
{
    return m->restarting_since_us
               ? now_us - m->restarting_since_us >= SLOT_MONITOR_START_TIMEOUT
               : m->failing_since_us && now_us - m->failing_since_us >= timeout_us;
}
