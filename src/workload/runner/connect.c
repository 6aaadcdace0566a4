#include "workload/runner/connect.h"

#include "lib/os/spawn.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int enter_netns(const char *pid)
{
    char path[64];

    if (strcmp(pid, "0") == 0)
        return 0;
    snprintf(path, sizeof path, "/proc/%.20s/ns/net", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int rc = fd < 0 || setns(fd, CLONE_NEWNET) != 0;

    if (fd >= 0)
        close(fd);
    return rc;
}

/* Returns -1 with errno. */
static int connect_to(const char *address, uint16_t port)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    int family = inet_pton(AF_INET, address, &four.sin_addr) == 1    ? AF_INET
                 : inet_pton(AF_INET6, address, &six.sin6_addr) == 1 ? AF_INET6
                                                                     : AF_UNSPEC;
    int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0 || (family == AF_INET ? connect(fd, (struct sockaddr *)&four, sizeof four)
                                     : connect(fd, (struct sockaddr *)&six, sizeof six)) == 0)
        return fd;
    int error = errno;

    close(fd);
    errno = error;
    return -1;
}

static void copy_until_eof(int from, int to)
{
    char chunk[65536];

    for (ssize_t got; (got = read(from, chunk, sizeof chunk)) > 0;) {
        for (ssize_t at = 0, put; at < got; at += put) {
            if ((put = write(to, chunk + at, (size_t)(got - at))) < 0)
                return;
        }
    }
}

int connect_run(const char *pid, const char *address, const char *port)
{
    uint16_t number = (uint16_t)strtoul(port, NULL, 10);
    sigset_t none;
    int fd = -1;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL); /* kithd stops this process with a signal */
    if (enter_netns(pid) == 0 && (fd = connect_to(address, number)) < 0)
        fd = connect_to("127.0.0.1", number);
    pid_t sender = fd >= 0 ? spawn_fork(SIGKILL) : -1;

    if (sender < 0) {
        fprintf(stderr, "kith: cannot connect to port %s of the instance: %s\n", port,
                strerror(errno));
        return 1;
    }
    if (sender == 0) {
        copy_until_eof(STDIN_FILENO, fd);
        shutdown(fd, SHUT_WR);
        _exit(0);
    }
    copy_until_eof(fd, STDOUT_FILENO);
    return 0;
}
