#include "workload/runner/attach.h"

#include "workload/runtime/init_call.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

/* The socket gets its final name only after listen(), because kithd polls for that name. Returns -1 with errno. */
static int listen_in(int dir)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);

    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/new", dir);
    if (fd < 0 || (bind(fd, (struct sockaddr *)&at, sizeof at) == 0 && listen(fd, 1) == 0 &&
                   renameat(dir, "new", dir, "control") == 0))
        return fd;
    int error = errno;

    close(fd);
    errno = error;
    return -1;
}

/* Returns false with errno on a timeout, or if kithd stops the instance. */
static bool wait_readable(int fd, int signals)
{
    struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
    struct signalfd_siginfo s;

    while (poll(fds, 2, ATTACH_TIMEOUT_MS) != 0) {
        while (read(signals, &s, sizeof s) == (ssize_t)sizeof s) {
            errno = ECANCELED;
            if (s.ssi_signo != SIGCHLD)
                return false;
        }
        if (fds[0].revents != 0)
            return true;
    }
    errno = ETIMEDOUT;
    return false;
}

static bool receive_fds(int connection, int fds[3])
{
    char packet[16];
    alignas(struct cmsghdr) char control[CMSG_SPACE(3 * sizeof(int))];
    struct iovec part = {.iov_base = packet, .iov_len = sizeof packet};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof control};
    const struct cmsghdr *head =
        recvmsg(connection, &message, MSG_CMSG_CLOEXEC) > 0 ? CMSG_FIRSTHDR(&message) : NULL;
    struct stat st;

    errno = EPROTO;
    if (head == NULL || head->cmsg_type != SCM_RIGHTS ||
        head->cmsg_len != CMSG_LEN(3 * sizeof(int)))
        return false;
    memcpy(fds, CMSG_DATA(head), 3 * sizeof(int));
    for (int i = 0; i < 3; i++) { /* a program that has dropped root reopens /dev/stdout */
        if (fstat(fds[i], &st) == 0 && S_ISFIFO(st.st_mode))
            (void)fchmod(fds[i], 0666);
    }
    return true;
}

int attach_await(const char *bundle, const struct fetch_options *order, int fds[3], char *why,
                 size_t why_size)
{
    struct arena mem = {0};
    const char *path = arena_printf(&mem, "%s/" INIT_CALL_ATTACH, bundle);
    int dir = mkdir(path, 0700) == 0 ? open(path, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    int listener = dir >= 0 ? listen_in(dir) : -1, connection = -1;

    if (listener >= 0) {
        order->on_progress("waiting for `kith run` to attach");
        if (wait_readable(listener, order->signals))
            connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    }
    if (connection < 0 || !wait_readable(connection, order->signals) ||
        !receive_fds(connection, fds)) {
        snprintf(why, why_size, "`kith run` did not attach to it: %s", strerror(errno));
        if (connection >= 0)
            close(connection);
        connection = -1;
    }
    if (listener >= 0) {
        unlinkat(dir, "control", 0);
        close(listener);
    }
    if (dir >= 0)
        close(dir);
    arena_deinit(&mem);
    return connection;
}

void attach_end(int connection)
{
    const struct init_call_end end = {.kind =
                                          INIT_CALL_ENDED}; /* the job's record has the status */

    (void)send(connection, &end, sizeof end, MSG_NOSIGNAL | MSG_DONTWAIT);
    close(connection);
}
