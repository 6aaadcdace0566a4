#ifndef KITH_CMD_KITH_INIT_CALL_H
#define KITH_CMD_KITH_INIT_CALL_H
/*
 * What kith-run wants to have run in a container beside its service: a health check, or what a person types.
 *
 * Each has a process that stands between it and kith-init, adopts whatever it leaves behind, and ends that with it:
 * what runs in the background or in a session of its own, too.
 */
#include <stddef.h>
#include <sys/types.h>

/* The caller's signals are blocked. Runs "PROGRAM\0ARGUMENT\0..." with these descriptors, and says over `fd` how it
 * started and ended. SIGTERM to what is returned ends all of it. -1: there is no such process. */
pid_t call_start(char *words, size_t len, const int fds[3], int fd);

/* In a child: all signals as a program wants them. */
void call_free_signals(void);

/* Over `fd`, as runtime/boxcall.h has it. */
void call_tell(int fd, const void *packet, size_t len);
void call_tell_end(int fd, int status);
/* Why the program did not start; `failure` is a pipe or a connection. */
void call_tell_failure(int failure, const char *program);

/* The parent of a process, or 0. */
pid_t call_parent(pid_t pid);

#endif
