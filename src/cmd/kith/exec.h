#ifndef KITH_CMD_KITH_EXEC_H
#define KITH_CMD_KITH_EXEC_H
/* For subcommands that run a program where an instance runs. */
#include "cmd/kith/kith.h"

/* As `kith exec`, without a terminal. `in_fd` -1: it gets no input. Returns the program's exit status. It resets
 * k->mem. */
int exec_piped(struct kith *k, const char *instance, const char *const argv[], int in_fd,
               int out_fd);

#endif
