#ifndef KITH_DAEMON_OPEN_REQUESTS_H
#define KITH_DAEMON_OPEN_REQUESTS_H
/*
 * Counts the TCP connections to an instance that it still has to serve, from the kernel's socket table.
 *
 * A proxy closes its idle connections to a server that it no longer uses, so behind the mesh every connection counts.
 * Other clients keep theirs in pools. There a connection counts if the client has sent last, or if data are moving.
 * It stops counting once both sides have sent during the wait: its request was answered, and its client will not leave.
 *
 * With `listeners` it counts the listening sockets on its ports. Without ports, that is all that are not on loopback.
 */
#include "core/wire/effect.h"

#define OPEN_REQUESTS_MOVING_MS 500 /* data have moved if the last were sent within this time */

/* 0, also if the table cannot be read. */
uint32_t open_requests_count(const struct open_requests *of);

#endif
