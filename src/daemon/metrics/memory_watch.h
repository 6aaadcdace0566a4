#ifndef KITH_SHELL_MEMORY_WATCH_H
#define KITH_SHELL_MEMORY_WATCH_H
/*
 * Watches the instances that have a memory limit: what their cgroup holds, and when that will reach the limit
 * (trend.h). The series `memory` is no basis for that, because it counts shared pages once for each process, and
 * includes mapped files, which the kernel can drop. The trend is in the history, so it survives a restart of kithd.
 */
#include "daemon/metrics/usage.h"
#include "metrics/store/history.h"

struct memory_watch { /* start zeroed */
    struct watched_instance *instances;
    uint32_t instances_n;
};

struct memory_outlook {
    struct bytes held_series, full_in_series;
    uint64_t held_bytes, full_in_us;
};

/* Writes at most e->processes_n outlooks, with names in `mem`, and returns their count. `usage` must have sampled
 * e->processes. The caller records `held_bytes` in the history. */
uint32_t memory_watch_update(struct memory_watch *w, const struct effect_metrics *e,
                             const struct usage *usage, const struct history *h, uint64_t now_s,
                             struct memory_outlook *ret, struct arena *mem);
void memory_watch_deinit(struct memory_watch *w);

#endif
