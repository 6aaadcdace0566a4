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

struct host_metrics { /* set `data` and zero the rest; the first sample has no rates */
    const char *data; /* a directory on the file system to measure */
    struct host_sampler sampler;
    kith_time sampled_us; /* monotonic time of the previous sample */
    uint64_t stalled_us[3], net_in, net_out, own_cpu_us;
};

/* Writes up to HOST_METRICS_MAX points to `ret`, and returns their number. */
size_t host_metrics_sample(struct host_metrics *h, kith_time now_us, struct history_point *ret);

#endif
