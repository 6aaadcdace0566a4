#include "daemon/transfer/rsh_call.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

size_t rsh_call_receive(int from, char argv[RSH_CALL_MAX + 1], int ret_fds[2])
{
    union {
        struct cmsghdr head;
        char buffer[CMSG_SPACE(2 * sizeof(int))];
    } control = {0};
    struct iovec text = {argv, RSH_CALL_MAX};
    struct msghdr msg = {.msg_iov = &text,
                         .msg_iovlen = 1,
                         .msg_control = &control,
                         .msg_controllen = sizeof(control)};
    ssize_t len = recvmsg(from, &msg, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);

    if (len < 0 || !CMSG_FIRSTHDR(&msg) || control.head.cmsg_type != SCM_RIGHTS)
        return 0;
    /* Because of padding, msg_controllen is the same for one descriptor and for two. */
    size_t fds_n = (control.head.cmsg_len - CMSG_LEN(0)) / sizeof(int);
    int fds[2];

    memcpy(fds, CMSG_DATA(&control.head), sizeof(fds));
    if (len == 0 || fds_n != 2) {
        for (size_t i = 0; i < fds_n && i < 2; i++)
            close(fds[i]);
        return 0;
    }
    argv[len] = '\0';
    memcpy(ret_fds, fds, sizeof(fds));
    return (size_t)len;
}

struct bytes rsh_call_capabilities(const char *argv, size_t len)
{
    for (size_t at = 0; at < len; at += strlen(argv + at) + 1) {
        const char *e = strstr(argv + at, "e.");

        if (argv[at] == '-' && argv[at + 1] != '-' && e)
            return bytes_str(e + 2);
    }
    return (struct bytes){0};
}
