#ifndef KITH_SHELL_STREAMS_RSH_CALL_H
#define KITH_SHELL_STREAMS_RSH_CALL_H
/*
 * What kith-run passes to the daemon when rsync runs it as its remote shell (src/workload/runner/rsh.h): its standard
 * input and output, and its arguments.
 */
#include "lib/base/bytes.h"

#define RSH_CALL_MAX 4096 /* bytes of what rsync's remote shell is called with */

/* Returns the length of the words, one behind the other, each with its 0; and its descriptors, which are the caller's
 * to close. 0: there is no such message. */
size_t rsh_call_receive(int from, char argv[RSH_CALL_MAX + 1], int ret_fds[2]);

/* The letters behind "e." in the options for the remote rsync say what this one can do. */
struct bytes rsh_call_abilities(const char *argv, size_t len);

#endif
