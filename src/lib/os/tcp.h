#ifndef KITH_SHELL_TCP_H
#define KITH_SHELL_TCP_H
/*
 * TCP ports of services: whether a port is free to assign, and whether it accepts connections. Addresses are IPv4 or
 * IPv6 literals.
 */
#include "lib/base/bytes.h"

/* Returns 0 if the port can be bound and listened on, or 1 with errno set. */
int tcp_try_port(struct bytes addr, uint16_t port);

/* Starts a connection. Returns a non-blocking socket that becomes writable once tcp_connect_result() has the
 * outcome. On immediate failure, returns -1 with an errno in *ret_why. */
int tcp_connect(struct bytes addr, uint16_t port, int *ret_why);
/* The same with SO_MARK, unless `mark` is 0 or the process may not set it. */
int tcp_connect_marked(struct bytes addr, uint16_t port, uint32_t mark, int *ret_why);
int tcp_connect_result(int fd); /* 0: connected; else an errno */

#endif
