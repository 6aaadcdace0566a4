#ifndef KITH_BUS_NATS_SOCKET_H
#define KITH_BUS_NATS_SOCKET_H
/* The TCP connection to a server of the message bus. */
#include "lib/base/bytes.h"

#define NATS_SILENT_S 8 /* after which the host at the other end is gone */

/* "tls://ADDR:PORT" or "ADDR:PORT", an IPv6 address in brackets: its parts, both in `host`. False: it is none. */
bool nats_socket_address(struct bytes server, char *host, size_t size, const char **port);

/* NULL, or why it failed. *ret_fd does not block, and is the caller's to close in both cases, unless it is -1. */
const char *nats_socket_connect(int *ret_fd, const char *host, const char *port, int64_t within_ms);

/* Nothing waits to be sent. And since a host that is gone closes nothing, the kernel asks it whenever the connection is
 * idle, and gives it up when it has been silent for so long. */
void nats_socket_prepare(int fd, int silent_s);

#endif
