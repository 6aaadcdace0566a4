#ifndef KITH_CMD_NATS_SOCKET_H
#define KITH_CMD_NATS_SOCKET_H
/* The TCP connection to a server of the message bus. */
#include "base/bytes.h"

/* "tls://ADDR:PORT" or "ADDR:PORT", an IPv6 address in brackets: its parts, both in `host`. False: it is none. */
bool nats_socket_address(struct bytes server, char *host, size_t size, const char **port);

/* Nothing waits to be sent. And since a host that is gone closes nothing, the kernel asks it whenever the connection is
 * idle, and gives it up when it has been silent for so long. */
void nats_socket_prepare(int fd, int silent_s);

#endif
