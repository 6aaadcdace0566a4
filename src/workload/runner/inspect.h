#ifndef KITH_RUNNER_INSPECT_H
#define KITH_RUNNER_INSPECT_H
/*
 * kith-run inspect DIR: finds the host paths of a container that exist here, and the modified files in DIR, the
 * directory of its service. It is a process of its own, because a network file system can block indefinitely.
 *
 * Descriptor 3 has the run_intent, which is replaced by the mount_report. Returns the exit status.
 */
int inspect_run(const char *dir);

#endif
