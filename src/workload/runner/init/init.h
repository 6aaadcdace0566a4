#ifndef KITH_RUNNER_INIT_INIT_H
#define KITH_RUNNER_INIT_INIT_H
/*
 * The init process of a container.
 *
 * The kernel delivers no signal to process 1 unless that has a handler, and kills all other processes when it exits. So
 * this process runs in front of the service's program. It forwards signals and reaps orphans. It also runs commands in
 * the container for kith-run (workload/runtime/init_call.h).
 *
 * It uses only libc, and is linked statically, because the image may have no libraries.
 */

enum init_mode {
    INIT_MODE_GROUP, /* stops all processes by the rules of workload/runner/stopper.h, and exits with the last */
    INIT_MODE_CHILD, /* signals only the program, and exits with it, as `docker run --init` does */
    INIT_MODE_DIRECT, /* the program becomes process 1, as in Docker, which s6-overlay and other inits require */
};

/* Waits for kith-run on INIT_CALL_FD, runs the program `argv`, and returns its exit status as a shell would.
 * `grace_ms` is the service's grace period for stopping, in INIT_MODE_GROUP. */
int init_run(char **argv, enum init_mode mode, long grace_ms);

#endif
