#ifndef KITH_RUNNER_INIT_INIT_H
#define KITH_RUNNER_INIT_INIT_H
/*
 * The init process of a container.
 *
 * The kernel delivers no signal to process 1 unless that has a handler, and kills all other processes when it exits. So
 * this process runs in front of the service's program. It forwards signals, reaps orphans, and exits with the last
 * process, by the rules of workload/runner/stopper.h. It also runs commands in the container for kith-run
 * (workload/runtime/init_call.h).
 *
 * It uses only libc, and is linked statically, because the image may have no libraries.
 */
#include <stdbool.h>

/* Waits for kith-run on INIT_CALL_FD, runs the program `argv`, and returns its exit status as a shell would.
 * `grace_ms` is the service's grace period for stopping. With `direct` the program replaces this process and becomes
 * process 1, as in Docker, which s6-overlay and other init systems require. */
int init_run(char **argv, bool direct, long grace_ms);

#endif
