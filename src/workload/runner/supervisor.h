#ifndef KITH_RUNNER_SUPERVISOR_H
#define KITH_RUNNER_SUPERVISOR_H
/*
 * The main loop of kith-run: starts one instance, supervises it until it exits, and records the result in its run
 * directory (workload/runtime/rundir.h). It continues while kithd is down.
 *
 * The instance's process is its only child. As a subreaper it adopts the descendants, so it can find and stop all of
 * them (workload/runner/stopper.h). Nothing outlives it: the process gets a parent-death signal, and kithd kills the
 * descendants. With a lease, workload/runner/guard.h does so too.
 *
 * SIGRTMIN from kithd carries the signal to deliver as its value, and 9 kills everything. TERM, INT, HUP, QUIT, USR1
 * and USR2 are forwarded.
 */

/* Runs what DIR/intent describes, with the descriptors RUNDIR_FD_REPORT and RUNDIR_FD_LOCK from kithd. It takes over
 * the signals and the session of the process, so call it once. Returns 0, or 1 if the instance did not start or its
 * exit could not be recorded. */
int supervisor_run(const char *dir);

#endif
