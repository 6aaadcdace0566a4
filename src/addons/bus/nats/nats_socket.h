#ifndef KITH_BUS_NATS_SOCKET_H
#define KITH_BUS_NATS_SOCKET_H
/* The TCP connection to a server of the message bus. */
#include "lib/base/bytes.h"

#define NATS_SILENT_S 8 /* The remote host counts as dead after this much silence. */

/* Splits "tls://ADDR:PORT" or "ADDR:PORT", with an IPv6 address in brackets. Both parts are stored in `host`.
 * Returns false if the text is invalid. */
bool nats_socket_parse_address(struct bytes server, char *host, size_t size, const char **port);

/* Returns NULL, or an error message. *ret_fd is non-blocking, and the caller must close it in both cases, unless it
 * is -1. */
const char *nats_socket_connect(int *ret_fd, const char *host, const char *port,
                                int64_t timeout_ms);

/* Sets TCP_NODELAY. Also enables keepalives with a timeout of silent_s, because a dead host does not close its
 * connections. */
void nats_socket_set_options(int fd, int silent_s);

#endif
