#include "daemon/mesh/request_socket.h"

#include "core/mesh/requests.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

int request_socket_open(const char *path)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    const int on = 1;
    if (snprintf(a.sun_path, sizeof a.sun_path, "%s", path) >= (int)sizeof a.sun_path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    unlink(path);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &on, sizeof on) != 0 ||
        bind(fd, (const struct sockaddr *)&a, sizeof a) != 0 || chmod(path, 0622) != 0) {
        int why = errno;
        if (fd >= 0)
            close(fd);
        errno = why;
        return -1;
    }
    return fd;
}

static bool is_from_worker(struct msghdr *m, const struct request_senders *from)
{
    struct ucred sender = {0};
    for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c))
        if (c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_CREDENTIALS)
            memcpy(&sender, CMSG_DATA(c), sizeof sender);
    for (unsigned i = 0; i < REQUEST_SOCKET_SENDERS; i++)
        if (sender.pid != 0 && from->pids[i] == sender.pid)
            return true;
    return false;
}

unsigned request_socket_read(int fd, const struct request_senders *from, struct buf *ret)
{
    char line[REQUEST_LINE_MAX];
    union {
        struct cmsghdr align;
        char bytes[CMSG_SPACE(sizeof(struct ucred))];
    } control;
    for (unsigned count = 0;; count++) {
        struct iovec v = {.iov_base = line, .iov_len = sizeof line};
        struct msghdr m = {.msg_iov = &v,
                           .msg_iovlen = 1,
                           .msg_control = control.bytes,
                           .msg_controllen = sizeof control.bytes};
        ssize_t n = recvmsg(fd, &m, MSG_DONTWAIT);
        if (n < 0)
            return count;
        if (!is_from_worker(&m, from))
            continue;
        buf_append(ret, line, (size_t)n);
        buf_byte(ret, '\n');
    }
}
