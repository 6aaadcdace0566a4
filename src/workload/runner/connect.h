#ifndef KITH_RUNNER_CONNECT_H
#define KITH_RUNNER_CONNECT_H
/*
 * `kith-run connect PID ADDRESS PORT`, for `kith forward`: joins standard input and output to a TCP port in the network
 * namespace of a process; PID 0 stands for the host's. It tries ADDRESS, and then 127.0.0.1.
 */

/* The exit status. */
int connect_run(const char *pid, const char *address, const char *port);

#endif
