#ifndef KITH_RUNNER_INIT_INIT_COMMANDS_H
#define KITH_RUNNER_INIT_INIT_COMMANDS_H
/*
 * Commands that kith-run runs in a container next to its service: a health check, or a user's command.
 *
 * Each has a process between it and kith-init, which adopts the processes that the command leaves behind and kills them
 * when it exits. Daemons stay, as in Docker, because the service may come to depend on one: whichever Erlang program
 * runs first starts epmd for all, and that can be RabbitMQ's health check.
 */
#include <stddef.h>
#include <sys/types.h>

/* Runs "PROGRAM\0ARGUMENT\0..." with these standard streams, and reports its start and exit on `fd`. The caller must
 * have all signals blocked. Returns the intermediate process, or -1. SIGTERM to that process kills the command and
 * what it leaves behind. */
pid_t call_start(char *words, size_t len, const int fds[3], int fd);

/* Restores all signal dispositions and unblocks them, before an exec. */
void call_reset_signals(void);

/* These send packets of workload/runtime/init_call.h. */
void call_send_packet(int fd, const void *packet, size_t len);
void call_report_exit(int fd, int status);
/* Reports errno as the reason why the program did not start. `failure` is a pipe or a connection. */
void call_report_failure(int failure, const char *program);

/* The parent of a process, or 0. */
pid_t call_get_parent_pid(pid_t pid);

#endif
