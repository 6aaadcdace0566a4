#include "workload/runner/rsh.h"
#include "lib/base/buf.h"
#include "workload/runtime/program_fd.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static int send_args_and_fds(struct buf *args)
{
    static const int fds[2] = {STDIN_FILENO, STDOUT_FILENO};
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(sizeof fds)];
    } control = {.head = {.cmsg_len = CMSG_LEN(sizeof fds),
                          .cmsg_level = SOL_SOCKET,
                          .cmsg_type = SCM_RIGHTS}};
    struct iovec text = {args->data, args->len};
    struct msghdr msg = {.msg_iov = &text,
                         .msg_iovlen = 1,
                         .msg_control = &control,
                         .msg_controllen = sizeof control};
    memcpy(CMSG_DATA(&control.head), fds, sizeof fds);
    return sendmsg(PROGRAM_FD, &msg, MSG_NOSIGNAL) < 0;
}

int rsh_run(char **argv)
{
    struct buf args = {0};
    char byte;
    for (; *argv != NULL; argv++)
        buf_append(&args, *argv, strlen(*argv) + 1);
    int rc = send_args_and_fds(&args);
    if (rc != 0)
        fprintf(stderr, "kith-run: kithd does not answer: %s\n", strerror(errno));
    buf_deinit(&args);
    while (rc == 0 && read(PROGRAM_FD, &byte, sizeof byte) < 0 && errno == EINTR)
        ;
    return rc;
}
