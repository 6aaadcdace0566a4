#ifndef KITH_SHELL_HOST_H
#define KITH_SHELL_HOST_H
/*
 * This host's capacity and load: the CPUs that this process may use, memory, and free space on the data disk. The
 * limits of an enclosing container or systemd unit cap the capacity, because they also apply to everything that kithd
 * starts.
 */
#include "core/wire/event.h"
#include "lib/base/arena.h"

struct resources shell_host_capacity(const char *data_dir); /* what cannot be found out is 0 */

/* All of the disk that a folder is on, used or not; 0: it cannot be found out. */
uint64_t shell_host_disk(const char *dir);

/* The file system below `dir` when other hosts may have it too, such as "NFS": what is mapped and locked there may be
 * damaged. NULL: it is of this host alone. */
const char *shell_host_remote_filesystem(const char *dir);

/* Every IP address of its interfaces, as text; returns how many. What cannot be found out is 0. */
uint32_t shell_host_addresses(const struct bytes **ret, struct arena *mem);

/* Samples the whole host from /proc, and how long the calling thread waits for a CPU. */
struct host_sampler {     /* a zeroed one is valid: the first sample tells of the time since boot */
    uint64_t busy, total; /* ticks, at the last sample */
    uint64_t waited_ns, slices;                        /* of the thread, at the last sample */
    uint64_t cpus;                                     /* online; 0: not asked yet */
    int stat_fd, meminfo_fd, loadavg_fd, schedstat_fd; /* open if positive */
};
struct event_sample shell_host_sample(struct host_sampler *s);
void shell_host_sampler_deinit(struct host_sampler *s);

#endif
