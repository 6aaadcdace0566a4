#include "workload/runner/call.h"

#include "workload/runtime/init_call.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

int call_mirror_exit(int number, int status)
{
    sigset_t all;
    if (number == 0)
        return status;
    prctl(PR_SET_DUMPABLE, 0); /* the program has already dumped its own core */
    signal(number, SIG_DFL);
    sigfillset(&all);
    raise(number);
    sigprocmask(SIG_UNBLOCK, &all, NULL);
    return 128 + number;
}

/* Connects through /proc/self/fd, because the full path may not fit in sun_path. Returns -1 with errno. */
static int connect_to_init(const char *bundle)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    int dir = open(bundle, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    snprintf(to.sun_path, sizeof to.sun_path, "/proc/self/fd/%d/control", dir);
    int rc = dir >= 0 && fd >= 0 ? connect(fd, (struct sockaddr *)&to, sizeof to) : -1;
    int error = errno;
    close(dir);
    if (rc == 0)
        return fd;
    close(fd);
    errno = error;
    return -1;
}

/* Sends the arguments and this process's standard streams. Returns false with errno. */
static bool send_command(int fd, char **argv)
{
    static char packet[INIT_CALL_MAX] = {INIT_CALL_RUN};
    char control[CMSG_SPACE(3 * sizeof(int))] = "";
    const int fds[3] = {0, 1, 2};
    size_t len = 1;
    for (; *argv != NULL; argv++) {
        size_t more = strlen(*argv) + 1;
        if (len + more > sizeof packet) {
            errno = E2BIG;
            return false;
        }
        memcpy(packet + len, *argv, more);
        len += more;
    }
    struct iovec part = {.iov_base = packet, .iov_len = len};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof control};
    struct cmsghdr *head = CMSG_FIRSTHDR(&message);
    *head = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof fds), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(head), fds, sizeof fds);
    return sendmsg(fd, &message, MSG_NOSIGNAL) == (ssize_t)len;
}

int call_run(const char *bundle, char **argv)
{
    int number;
    sigset_t none;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL); /* kithd stops this process with a signal */
    int fd = connect_to_init(bundle);
    if (fd < 0 && errno == ECONNREFUSED)
        return CALL_NO_SERVER;
    int status = call_run_over(fd, argv, &number);
    return call_mirror_exit(number, status);
}

int call_run_over(int fd, char **argv, int *ret_signal)
{
    char reply[512];
    ssize_t got = 0;
    *ret_signal = 0;
    if (fd < 0 || !send_command(fd, argv)) {
        if (errno == ENOENT)
            fprintf(stderr, "kith-run: the container is not running: it has exited, or its image "
                            "is still being pulled\n");
        else
            fprintf(stderr, "kith-run: cannot reach the container: %s\n", strerror(errno));
        return 127;
    }
    do
        got = recv(fd, reply, sizeof reply - 1, 0);
    while ((got < 0 && errno == EINTR) || (got > 0 && reply[0] == INIT_CALL_UP));
    if (got == sizeof(struct init_call_end) && reply[0] == INIT_CALL_ENDED) {
        struct init_call_end end;
        memcpy(&end, reply, sizeof end);
        *ret_signal = end.signal;
        return end.status;
    }
    reply[got > 0 ? got : 0] = '\0';
    fprintf(stderr, "kith-run: %s\n", got > 1 ? reply + 1 : "the container has exited");
    return 127;
}
