#ifndef KITH_SHELL_HOST_METRICS_H
#define KITH_SHELL_HOST_METRICS_H
/*
 * The metrics of this host and this daemon for the history: the series host/..., kith/cpu and kith/memory of
 * docs/guides/operate/monitoring.md. They come from /proc. Values that the kernel does not provide are omitted.
 */
#include "daemon/shell_host.h"
#include "lib/base/time.h"
#include "metrics/store/history.h"

#define HOST_METRICS_MAX 16

struct host_metrics { /* zeroed but for `data`: the first time gives no rates */
    const char *data; /* a folder on the file system that counts */
    struct host_sampler sampler;
    kith_time at_us; /* monotonic, of the last time */
    uint64_t stalled_us[3], net_in, net_out, own_cpu_us;
};

/* Up to HOST_METRICS_MAX points; returns how many. */
size_t host_metrics_take(struct host_metrics *h, kith_time now_us, struct history_point *ret);

#endif
