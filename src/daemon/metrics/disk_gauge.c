#include "daemon/metrics/disk_gauge.h"

#define LOW_DIVISOR 10

static uint64_t update_loss(struct disk_gauge *g, uint64_t free, int64_t minute)
{
    uint64_t most = free;

    for (int64_t m = minute; m > g->minute && m > minute - DISK_GAUGE_MINUTES; m--)
        g->most_free[m % DISK_GAUGE_MINUTES] = 0;
    g->minute = minute;
    if (free > g->most_free[minute % DISK_GAUGE_MINUTES])
        g->most_free[minute % DISK_GAUGE_MINUTES] = free;
    for (int k = 0; k < DISK_GAUGE_MINUTES; k++)
        most = g->most_free[k] > most ? g->most_free[k] : most;
    return most - free;
}

/* Returns the lower of the last two rates, because a single large allocation says nothing about the next second. */
static uint64_t update_rate(struct disk_gauge *g, uint64_t free, kith_time now_us)
{
    uint64_t before = g->bytes_per_s, elapsed_ms = (uint64_t)((now_us - g->sampled_us) / KITH_MS);

    g->bytes_per_s = g->free > free && elapsed_ms ? (g->free - free) / elapsed_ms * 1000 : 0;
    g->free = free;
    g->sampled_us = now_us;
    return before < g->bytes_per_s ? before : g->bytes_per_s;
}

struct disk_level disk_gauge_update(struct disk_gauge *g, struct disk_space disk, kith_time now_us)
{
    struct disk_level level = {.total = disk.total, .free = disk.free, .reserve = disk.reserve};

    if (disk.error)
        return level;
    uint64_t bytes_per_s = update_rate(g, disk.free, now_us);

    level.lost = update_loss(g, disk.free, now_us / KITH_MIN);
    level.critical = disk.usable < disk.reserve || disk.usable < bytes_per_s * DISK_GAUGE_LEAD_S;
    level.tight =
        disk.usable < DISK_TIGHT_RESERVES * disk.reserve + bytes_per_s * DISK_GAUGE_LEAD_S;
    level.low = level.critical || disk.free < disk.total / LOW_DIVISOR;
    return level;
}
