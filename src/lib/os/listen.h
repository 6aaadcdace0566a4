#ifndef KITH_SHELL_LISTEN_H
#define KITH_SHELL_LISTEN_H
/* Listening sockets for HTTP and DNS clients, and the identity of the client of an accepted connection. */
#include "lib/base/buf.h"

#include <sys/socket.h>

#define LISTEN_BACKLOG 1024 /* same as the peer's own sockets; absorbs a burst of clients */

/* Opens a non-blocking socket on a numeric ADDR:PORT or [ADDR]:PORT. `type` is SOCK_STREAM, which also listens, or
 * SOCK_DGRAM. On error, returns -1 and appends a message without a newline to *why. */
int listen_open(const char *address, int type, struct buf *why);

/* Parses a numeric ADDR:PORT or [ADDR]:PORT. Returns 0 on success. */
int listen_parse(const char *address, struct sockaddr_storage *ret, socklen_t *ret_len);

bool listen_is_loopback(const struct sockaddr *a);

/* Returns whether the remote end is a process on this host: its address is a loopback address or the local address
 * of `fd`, neither of which can be used from the network. */
bool listen_is_local_client(const struct sockaddr *remote, int fd);

/* The same without a system call, for a socket whose local address is `own`. */
bool listen_is_same_host(const struct sockaddr *remote, const struct sockaddr *own);

/* Formats the address without the port. Writes "-" for NULL or a non-IP address. */
void listen_format_address(char *out, size_t size, const struct sockaddr *a);

#endif
