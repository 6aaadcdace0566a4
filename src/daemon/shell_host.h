#ifndef KITH_SHELL_HOST_H
#define KITH_SHELL_HOST_H
/*
 * This host's capacity and load: the CPUs that this process may use, memory, and free space on the data disk. The
 * limits of an enclosing container or systemd unit cap the capacity, because they also apply to everything that kithd
 * starts.
 */
#include "core/wire/event.h"
#include "lib/base/arena.h"

struct resources shell_host_capacity(const char *data_dir); /* unknown values are 0 */

/* Returns the name of the file system of `dir`, such as "NFS", if it is a network file system; else NULL.
 * Memory-mapped and locked files can be corrupted there. */
const char *shell_host_remote_filesystem(const char *dir);

/* Lists the IP addresses of all interfaces as text. Returns their number, or 0 on error. */
uint32_t shell_host_addresses(const struct bytes **ret, struct arena *mem);

/* Samples the whole host from /proc, and how long the calling thread waits for a CPU. */
struct host_sampler {           /* valid when zeroed; the first sample covers the time since boot */
    uint64_t busy, total;       /* ticks, at the last sample */
    uint64_t waited_ns, slices; /* of the thread, at the last sample */
    uint64_t cpus;              /* online CPUs; 0 until first needed */
    int stat_fd, meminfo_fd, loadavg_fd, schedstat_fd; /* open if positive */
};
struct event_sample shell_host_sample(struct host_sampler *s);
void shell_host_sampler_deinit(struct host_sampler *s);

#endif
