#ifndef KITH_DAEMON_RUN_MARKER_H
#define KITH_DAEMON_RUN_MARKER_H
/*
 * Tells a crash of the previous daemon from its orderly exit, and from a power loss. DATA/running has the kernel's boot
 * id for as long as a daemon runs. Errors are ignored: the worst result is a crash that is not reported.
 */

/* Returns whether the previous daemon has ended without run_marker_remove() since the host booted. */
bool run_marker_create(const char *data);
void run_marker_remove(const char *data);

#endif
