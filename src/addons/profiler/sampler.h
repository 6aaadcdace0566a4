#ifndef KITH_PROFILER_SAMPLER_H
#define KITH_PROFILER_SAMPLER_H
/*
 * Takes a profile (profile_names.h) of a process and, optionally, of its descendants.
 *
 * Running threads are sampled with perf events (perf_ring.h). Where these are not allowed, /proc is polled PROFILE_HZ
 * times a second for running threads. Python stacks are then read from memory, and other stacks by stopping the thread
 * briefly.
 *
 * Every SAMPLER_SCAN_US the sampler scans for new threads and processes, and records where sleeping threads wait. It
 * may miss shorter-lived threads. With many threads it scans less often, so that scanning takes 5 % of one core.
 */
#include "lib/base/time.h"

#include <jansson.h>
#include <sys/types.h>

#define SAMPLER_SCAN_US     (53 * KITH_MS)
#define SAMPLER_THREADS_MAX 4096u /* further threads are omitted */
#define SAMPLER_RINGS_MAX   256u  /* further active threads are sampled through /proc */

struct sampler_config {
    pid_t pid;
    pid_t ancestor; /* also profile all descendants of this process; 0: none */
    kith_time duration_us;
    bool no_perf;
};

/* Blocks for duration_us, or until all processes have exited. Returns a new reference, or NULL if the process does
 * not exist. */
json_t *sampler_run(const struct sampler_config *config);

#endif
