#ifndef KITH_DAEMON_DISK_GAUGE_H
#define KITH_DAEMON_DISK_GAUGE_H
/*
 * Classifies a file system by its free space. It is low below 10 %. It is critical below twice the reserve of
 * lib/os/disk_usage.h, or if a steady writer will reach the reserve within DISK_GAUGE_LEAD_S. Before that it is tight:
 * it is, or will by then be, below three times the reserve.
 */
#include "core/wire/event.h"
#include "lib/os/disk_usage.h"

#define DISK_GAUGE_MINUTES 10 /* the window of `lost` */
#define DISK_GAUGE_LEAD_S  3

struct disk_gauge {                         /* valid when zeroed */
    uint64_t most_free[DISK_GAUGE_MINUTES]; /* a ring, by minute */
    int64_t minute;
    kith_time sampled_us;
    uint64_t free, bytes_per_s; /* at that time */
};

/* Call about once a second. */
struct disk_level disk_gauge_update(struct disk_gauge *g, struct disk_space disk, kith_time now_us);

#endif
