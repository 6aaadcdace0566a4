#ifndef KITH_SHELL_PROXY_SOCKET_H
#define KITH_SHELL_PROXY_SOCKET_H
/*
 * HAProxy's command sockets (its management.txt, 9.3). HAProxy responds to one line of commands, and then closes the
 * connection.
 */
#include "lib/base/buf.h"

#include "core/mesh/haproxy_config.h"

/* Returns the highest socket number that has a listener (haproxy_config.h). Returns 0 if there is none; 0 also
 * stands for the unnumbered socket of earlier releases. */
unsigned proxy_socket_find(const char *dir_path);
void proxy_socket_name(char ret[HAPROXY_SOCKET_MAX], unsigned number);
/* Removes the sockets with lower numbers, which previous workers left. */
void proxy_socket_clean(const char *dir_path, unsigned number);

/* Connects to the socket `name` in a directory, whose path may exceed the length limit for sockets. Returns -1 on
 * failure. */
int proxy_socket_open(const char *dir_path, const char *name);

/* Sends as many commands as fit on one line, removes them from *commands, and appends the responses to *ret. A
 * command that ends with << is sent alone, with its payload up to the next empty line. Returns nonzero on a send
 * error or timeout. */
int proxy_socket_query(int fd, struct bytes *commands, int timeout_ms, struct buf *ret);
/* For the master's socket, which reads lines until the end of its input. */
int proxy_socket_query_all(int fd, struct bytes commands, int timeout_ms, struct buf *ret);

#endif
