#ifndef KITH_CMD_KITH_RUN_RSH_H
#define KITH_CMD_KITH_RUN_RSH_H
/*
 * `kith-run rsh HOST COMMAND...`: the remote shell of rsync when kithd runs it (daemon/transfer/move.h).
 *
 * It transfers nothing itself. kithd waits at the other end of the descriptor PROGRAM_FD, which rsync passes on. This
 * command sends kithd its arguments and its standard input and output, which kithd connects to a byte stream. It exits
 * when kithd closes its end.
 */

/* `argv` is NULL-terminated. Returns the exit status. */
int rsh_run(char **argv);

#endif
