#ifndef KITH_PROFILER_PERF_RING_H
#define KITH_PROFILER_PERF_RING_H
/*
 * Samples one thread with perf_event_open(2): PROFILE_HZ samples per second of CPU time, plus some of its page faults.
 * The thread is not stopped. Only software events are used, so this also works in virtual machines.
 */
#include "addons/profiler/snapshot.h"

struct perf_ring {
    int fd; /* readable when a sample is available; -1 if closed */
    int faults_fd;
    uint64_t clock_id;
    uint8_t *map;
};

struct perf_sample {
    bool fault;
    uint64_t weight; /* microseconds or page faults that the sample represents */
};

/* Returns false and sets errno if perf events are not permitted, or the thread has exited. */
bool perf_ring_open(struct perf_ring *ret, pid_t tid);
void perf_ring_close(struct perf_ring *r);

/* Returns false if no sample is available. Adds the samples dropped on ring overflow to *lost. */
bool perf_ring_next(struct perf_ring *r, struct perf_sample *ret, struct snapshot *ret_snapshot,
                    uint64_t *lost);

#endif
