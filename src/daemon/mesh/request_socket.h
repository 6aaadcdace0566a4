#ifndef KITH_SHELL_REQUEST_SOCKET_H
#define KITH_SHELL_REQUEST_SOCKET_H
/*
 * The datagram socket to which HAProxy logs requests, one per datagram. It is world-writable, because HAProxy's worker
 * runs as an unprivileged user. The kernel identifies the sender, and datagrams from processes other than a worker are
 * ignored.
 */
#include "lib/base/buf.h"

#define REQUEST_SOCKET         "log" /* in DATA/mesh */
#define REQUEST_SOCKET_SENDERS 8     /* old workers keep logging after a reload */

struct request_senders {
    long pids[REQUEST_SOCKET_SENDERS];
    unsigned next;
};

int request_socket_open(const char *path); /* returns -1 with errno set on failure */
/* Appends each queued datagram from a known worker, with a newline. Returns the number of datagrams read, including
 * ignored ones. */
unsigned request_socket_read(int fd, const struct request_senders *from, struct buf *ret);

#endif
