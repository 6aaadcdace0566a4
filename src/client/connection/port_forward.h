#ifndef KITH_CONNECTION_PORT_FORWARD_H
#define KITH_CONNECTION_PORT_FORWARD_H
/* Forwards a local TCP port to a port of an instance, through the daemon. */
#include "client/connection/connection.h"

/* Parses PORT or LOCAL:PORT. Only the local port may be 0. */
bool port_forward_parse(const char *text, uint16_t *ret_local, uint16_t *ret_remote);

/* Listens on 127.0.0.1. If *port is 0, it is set to a free one. Returns the socket, or -1 with errno. */
int port_forward_listen(uint16_t *port);

/* Forwards each connection in a child process of its own, with exec_connect(). Returns only after a failure, which has
 * been reported. */
int port_forward_serve(struct connection *conn, int listener, const char *instance, uint16_t port);

#endif
