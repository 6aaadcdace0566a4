#ifndef KITH_RUNNER_INIT_INIT_COMMANDS_H
#define KITH_RUNNER_INIT_INIT_COMMANDS_H
/*
 * Commands that kith-run runs in a container next to its service: a health check, or a user's command.
 *
 * Each has a process between it and kith-init, which adopts the processes that the command leaves behind and kills them
 * when it exits, including those in the background or in their own session.
 */
#include <stddef.h>
#include <sys/types.h>

/* The caller's signals are blocked. Runs "PROGRAM\0ARGUMENT\0..." with these descriptors, and says over `fd` how it
 * started and ended. SIGTERM to what is returned ends all of it. -1: there is no such process. */
pid_t call_start(char *words, size_t len, const int fds[3], int fd);

/* In a child: all signals as a program wants them. */
void call_free_signals(void);

/* Over `fd`, as workload/runtime/init_call.h has it. */
void call_tell(int fd, const void *packet, size_t len);
void call_tell_end(int fd, int status);
/* Why the program did not start; `failure` is a pipe or a connection. */
void call_tell_failure(int failure, const char *program);

/* The parent of a process, or 0. */
pid_t call_parent(pid_t pid);

#endif
