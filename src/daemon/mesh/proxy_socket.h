#ifndef KITH_SHELL_PROXY_SOCKET_H
#define KITH_SHELL_PROXY_SOCKET_H
/*
 * HAProxy's command sockets (its management.txt, 9.3). HAProxy responds to one line of commands, and then closes the
 * connection.
 */
#include "lib/base/buf.h"

#include "core/mesh/haproxy_config.h"

/* The socket with the highest number at which somebody listens (haproxy_config.h). 0: there is none, or it is that of a
 * former release, which has no number. */
unsigned proxy_socket_find(const char *folder);
void proxy_socket_name(char ret[HAPROXY_SOCKET_MAX], unsigned number);
/* What workers before this one left. */
void proxy_socket_clean(const char *folder, unsigned number);

/* The socket `name` in a folder, whose path may be longer than a socket's. -1: nobody is there. */
int proxy_socket_open(const char *folder, const char *name);

/* As many of the commands as one line of HAProxy's holds, which are taken off the front; appends the answers. One that
 * ends with << goes alone, with the lines behind it up to an empty one. Not 0: it did not answer in time. */
int proxy_socket_ask(int fd, struct bytes *commands, int timeout_ms, struct buf *ret);
/* For the master's socket, which reads lines until the end of its input. */
int proxy_socket_ask_all(int fd, struct bytes commands, int timeout_ms, struct buf *ret);

#endif
