#ifndef KITH_RUNNER_INSPECT_H
#define KITH_RUNNER_INSPECT_H
/*
 * kith-run inspect DIR DATA: finds the host paths of a container that exist here, and the modified files in DIR, the
 * directory of its service below the daemon's DATA. It is a process of its own, because a network file system can
 * block indefinitely.
 *
 * Descriptor 3 has the run_intent, which is replaced by the mount_report. Returns the exit status.
 */
int inspect_run(const char *dir, const char *data);

#endif
