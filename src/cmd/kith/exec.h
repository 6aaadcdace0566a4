#ifndef KITH_CMD_KITH_EXEC_H
#define KITH_CMD_KITH_EXEC_H
/* For subcommands that run a program where an instance runs. */
#include "cmd/kith/kith.h"

/* As `kith exec`, without a terminal. `in_fd` -1: it gets no input. Returns the program's exit status. It resets
 * k->mem. */
int exec_piped(struct kith *k, const char *instance, const char *const argv[], int in_fd,
               int out_fd);

/* Returns KITH_DONE to go on waiting for the container. */
typedef int exec_waiting(struct kith *k, void *arg);

/* Gives a container that waits for them this standard input and output, or this terminal, until it has ended. Returns
 * KITH_DONE then; else what `waiting` returned, a failure that was reported, or 128 and the signal that interrupted
 * it. It resets k->mem. */
int exec_attach(struct kith *k, const char *instance, exec_waiting *waiting, void *arg);

#endif
