#ifndef KITH_SHELL_REQUEST_SOCKET_H
#define KITH_SHELL_REQUEST_SOCKET_H
/*
 * The datagram socket at which HAProxy tells of requests, one each. It may be written to by everybody, since HAProxy's
 * worker is an unprivileged user then; what another process than a worker writes is passed over, as the kernel says who
 * it was.
 */
#include "base/buf.h"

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
