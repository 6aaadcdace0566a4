#include "daemon/metrics/memory_watch.h"
#include "core/control/alerts/memory_series.h"
#include "daemon/metrics/trend.h"
#include "lib/base/mem.h"
#include "workload/runtime/memory_group.h"

#define CANDIDATES_MAX 4 /* processes in which to look for the cgroup; a runtime's are outside it */

struct watched_instance {
    uint32_t pid;
    struct memory_group group;
    struct memory_trend trend;
};

/* Returns 0 if the instance has no limit. */
static uint64_t find_limit(const struct effect_metrics *e, struct bytes prefix)
{
    for (const struct metric_value *m = e->metrics; m < e->metrics + e->metrics_n; m++) {
        if (m->unit == METRIC_UNIT_BYTES && bytes_starts(m->series, prefix) &&
            bytes_equal_str(bytes_of(m->series.data + prefix.len, m->series.len - prefix.len),
                            MEMORY_SERIES_LIMIT))
            return m->value;
    }
    return 0;
}

/* Moves the process's entry out of `w`. A restarted instance has another pid, and gets a new entry. */
static struct watched_instance take_instance(struct memory_watch *w, uint32_t pid)
{
    struct watched_instance ret = {.pid = pid};
    for (uint32_t k = 0; k < w->instances_n; k++) {
        if (w->instances[k].pid == pid) {
            ret = w->instances[k];
            w->instances[k] = (struct watched_instance){0};
        }
    }
    return ret;
}

static struct memory_group find_group(const struct usage *usage, uint32_t index,
                                      uint64_t limit_bytes)
{
    struct memory_group group = {0};
    size_t cursor = 0;
    for (int tries = 0; tries < CANDIDATES_MAX && group.dir == NULL; tries++) {
        pid_t pid = usage_next_process(usage, index, &cursor);
        if (pid != 0)
            group = memory_group_find_limited("", pid, limit_bytes);
    }
    return group;
}

uint32_t memory_watch_update(struct memory_watch *w, const struct effect_metrics *e,
                             const struct usage *usage, const struct history *h, uint64_t now_s,
                             struct memory_outlook *ret, struct arena *mem)
{
    struct memory_watch next = {0};
    uint32_t capacity = 0, n = 0;
    for (uint32_t k = 0; k < e->processes_n; k++) {
        const struct metric_process *p = &e->processes[k];
        struct memory_reading m = {.limit_bytes = find_limit(e, p->series_prefix)};
        if (m.limit_bytes == 0 || p->pid == 0)
            continue;
        MEM_RESERVE_ONE(next.instances, next.instances_n, capacity);
        struct watched_instance *i = &next.instances[next.instances_n++];
        *i = take_instance(w, p->pid);
        if (i->group.dir == NULL)
            i->group = find_group(usage, k, m.limit_bytes);
        m.used_bytes = memory_group_measure_held(&i->group);
        if (m.used_bytes == 0)
            continue;
        m.series =
            bytes_str(arena_printf(mem, BYTES_FMT MEMORY_SERIES_HELD, BYTES_ARG(p->series_prefix)));
        m.age_s = usage_age_s(usage, (pid_t)p->pid);
        ret[n++] = (struct memory_outlook){
            .held_series = m.series,
            .full_in_series = bytes_str(
                arena_printf(mem, BYTES_FMT MEMORY_SERIES_FULL_IN, BYTES_ARG(p->series_prefix))),
            .held_bytes = m.used_bytes,
            .full_in_us = trend_memory_time_to_full(&i->trend, h, &m, now_s)};
    }
    memory_watch_deinit(w);
    *w = next;
    return n;
}

void memory_watch_deinit(struct memory_watch *w)
{
    for (uint32_t k = 0; k < w->instances_n; k++)
        memory_group_deinit(&w->instances[k].group);
    mem_free(w->instances);
    *w = (struct memory_watch){0};
}
