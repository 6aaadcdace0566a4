#ifndef KITH_RUNNER_CONNECT_H
#define KITH_RUNNER_CONNECT_H
/*
 * `kith-run connect PID ADDRESS PORT`, for `kith service forward`: connects standard input and output to a TCP port in
 * the network namespace of a process, or of the host if PID is 0. It tries ADDRESS, and then 127.0.0.1.
 */

/* Returns the exit status. */
int connect_run(const char *pid, const char *address, const char *port);

#endif
