#ifndef KITH_PROFILER_SAMPLER_H
#define KITH_PROFILER_SAMPLER_H
/*
 * Takes a profile (profile_names.h) of a process and, if wanted, of all that descend from it.
 *
 * Threads that run are sampled by perf events (perf_ring.h). Where these are not allowed, /proc is asked PROFILE_HZ
 * times a second which threads run; Python's stacks are then read from memory, and others by stopping the thread for a
 * moment.
 *
 * Every SAMPLER_LOOK_US it looks for new threads and processes, and at where the sleeping threads wait. What lives for
 * a shorter time may be missed. With many threads it looks less often, so that looking takes a twentieth of a
 * processor.
 */
#include "base/time.h"

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

#define SAMPLER_LOOK_US     (53 * KITH_MS)
#define SAMPLER_THREADS_MAX 4096u /* more are left out */
#define SAMPLER_RINGS_MAX   256u  /* for threads that have run; more are sampled by /proc */

struct sampler_config {
    pid_t pid;
    pid_t family; /* all that descend from this process count, too; 0: none */
    kith_time for_us;
    bool no_perf;
};

/* Returns after that time, or when all processes have ended: a new reference. NULL: there is no such process. */
json_t *sampler_run(const struct sampler_config *config);

#endif
