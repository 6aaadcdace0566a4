#include "workload/runner/rsh.h"
#include "daemon/transfer/program.h"
#include "lib/base/buf.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static int hand_over(struct buf *asked)
{
    static const int fds[2] = {STDIN_FILENO, STDOUT_FILENO};
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof fds)];
    } control = {.head = {.cmsg_len = CMSG_LEN(sizeof fds),
                          .cmsg_level = SOL_SOCKET,
                          .cmsg_type = SCM_RIGHTS}};
    struct iovec text = {asked->data, asked->len};
    struct msghdr msg = {.msg_iov = &text,
                         .msg_iovlen = 1,
                         .msg_control = &control,
                         .msg_controllen = sizeof control};
    memcpy(CMSG_DATA(&control.head), fds, sizeof fds);
    return sendmsg(PROGRAM_FD, &msg, MSG_NOSIGNAL) < 0;
}

int rsh_run(char **argv)
{
    struct buf asked = {0};
    char none;
    for (; *argv != NULL; argv++)
        buf_append(&asked, *argv, strlen(*argv) + 1);
    int rc = hand_over(&asked);
    if (rc != 0)
        fprintf(stderr, "kith-run: kithd does not answer: %s\n", strerror(errno));
    buf_deinit(&asked);
    while (rc == 0 && read(PROGRAM_FD, &none, sizeof none) < 0 && errno == EINTR)
        ;
    return rc;
}
