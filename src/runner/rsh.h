#ifndef KITH_CMD_KITH_RUN_RSH_H
#define KITH_CMD_KITH_RUN_RSH_H
/*
 * `kith-run rsh HOST COMMAND...`: what rsync takes for its remote shell when kithd runs it (daemon/transfer/move.h).
 *
 * It does nothing itself. kithd waits at the other end of the open file PROGRAM_FD, which rsync passes on: it is sent
 * what was asked for, and the standard input and output, which it joins to a byte stream. When it closes its end all is
 * over.
 */

/* `argv` is NULL at its end. The exit status. */
int rsh_run(char **argv);

#endif
