#ifndef KITH_SHELL_PID1_H
#define KITH_SHELL_PID1_H
/*
 * kithd as process 1 of a container. Process 1 has to reap orphaned processes, and when it exits, everything in the
 * container does. So kithd forks: process 1 reaps and forwards signals, and its child is the daemon, which waits only
 * for its own children.
 */

#define PID1_RESTART 255 /* the daemon's exit status that requests a restart */

/* Call before any thread exists. Does nothing unless this is process 1. Otherwise forks, and returns only in the
 * child; process 1 later exits with the child's status. */
void pid1_fork_daemon(char **argv);

/* Whether kithd was started as process 1, so that all services exit with it. */
bool pid1_is_ours(void);

#endif
