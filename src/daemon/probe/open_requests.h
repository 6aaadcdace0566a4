#ifndef KITH_DAEMON_OPEN_REQUESTS_H
#define KITH_DAEMON_OPEN_REQUESTS_H
/*
 * Counts the TCP connections that an instance still has to serve, from the kernel's socket table.
 *
 * A proxy closes its idle connections to a server that it no longer uses, so behind the mesh every connection counts.
 * Other clients keep idle connections in pools. Such a connection counts only if the client was the last to send, or if
 * the server is still sending. It stops counting once both sides have sent during the wait: its request was answered,
 * and its client is not going to disconnect.
 *
 * With `listeners`, the listening sockets on the given ports are counted instead. Without ports, all listening sockets
 * count except those on loopback.
 */
#include "core/wire/effect.h"

/* A server counts as still sending for this long after it last sent data. */
#define OPEN_REQUESTS_SENDING_MS 500

/* Returns 0 if the socket table cannot be read. */
uint32_t open_requests_count(const struct open_requests *query);

#endif
