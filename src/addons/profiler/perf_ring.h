#ifndef KITH_PROFILER_PERF_RING_H
#define KITH_PROFILER_PERF_RING_H
/*
 * Samples of one thread by perf_event_open(2): PROFILE_HZ for each second that it runs, and some of its page faults.
 * The kernel takes them without stopping it. Only software events are used, so it works in virtual machines too.
 */
#include "addons/profiler/snapshot.h"

struct perf_ring {
    int fd; /* readable when there is a sample; -1: it is not open */
    int faults_fd;
    uint64_t clock_id;
    uint8_t *map;
};

struct perf_sample {
    bool fault;
    uint64_t weight; /* microseconds or page faults that it stands for */
};

/* False, with errno: the system does not allow it, or the thread has ended. */
bool perf_ring_open(struct perf_ring *ret, pid_t tid);
void perf_ring_close(struct perf_ring *r);

/* False: there is none now. Samples for which the ring had no room are added to *lost. */
bool perf_ring_next(struct perf_ring *r, struct perf_sample *ret, struct snapshot *ret_snapshot,
                    uint64_t *lost);

#endif
