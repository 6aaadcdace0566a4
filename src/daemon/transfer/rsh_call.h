#ifndef KITH_SHELL_STREAMS_RSH_CALL_H
#define KITH_SHELL_STREAMS_RSH_CALL_H
/*
 * The message that kith-run sends to the daemon when rsync runs it as its remote shell (src/workload/runner/rsh.h): its
 * standard input and output, and its arguments.
 */
#include "lib/base/bytes.h"

#define RSH_CALL_MAX 4096 /* total bytes of the arguments */

/* Receives the arguments as consecutive NUL-terminated strings, and two descriptors, which the caller closes.
 * Returns the total length of the arguments, or 0 if there is no such message. */
size_t rsh_call_receive(int from, char argv[RSH_CALL_MAX + 1], int ret_fds[2]);

/* Returns the local rsync's capability flags: the letters after "e." in its options for the remote rsync. */
struct bytes rsh_call_capabilities(const char *argv, size_t len);

#endif
