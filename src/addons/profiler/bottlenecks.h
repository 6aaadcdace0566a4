#ifndef KITH_PROFILER_BOTTLENECKS_H
#define KITH_PROFILER_BOTTLENECKS_H
/*
 * Finds an instance's bottlenecks in its profile. Waiting for events, input, timers and locks is never reported as one:
 * from outside, a thread that waits for a lock looks the same as one that waits for work.
 */
#include <jansson.h>

/* Returns a new array of at least one sentence. */
json_t *bottlenecks_find(const json_t *profile);

#endif
