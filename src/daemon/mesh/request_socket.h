#ifndef KITH_SHELL_REQUEST_SOCKET_H
#define KITH_SHELL_REQUEST_SOCKET_H
/*
 * The datagram socket to which HAProxy logs requests, one per datagram. It is world-writable, because HAProxy's worker
 * runs as an unprivileged user. The kernel identifies the sender, and datagrams from processes other than a worker are
 * ignored.
 */
#include "lib/base/buf.h"

#define REQUEST_SOCKET         "log" /* in DATA/mesh */
#define REQUEST_SOCKET_SENDERS 8     /* former workers go on for a while */

struct request_senders {
    long pids[REQUEST_SOCKET_SENDERS];
    unsigned next;
};

int request_socket_open(const char *path); /* -1, with errno */
/* Appends what is there, each with a newline. Returns how many datagrams there were. */
unsigned request_socket_read(int fd, const struct request_senders *from, struct buf *ret);

#endif
