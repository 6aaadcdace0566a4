#include "client/connection/port_forward.h"

#include "client/connection/exec_session.h"
#include "lib/os/spawn.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Parses a number up to 65535, and advances *text. */
static bool read_port(const char **text, uint16_t *ret)
{
    char *end;

    if (**text < '0' || **text > '9')
        return false;
    unsigned long port = strtoul(*text, &end, 10);

    *text = end;
    *ret = (uint16_t)port;
    return port <= UINT16_MAX;
}

bool port_forward_parse(const char *text, uint16_t *ret_local, uint16_t *ret_remote)
{
    if (!read_port(&text, ret_local))
        return false;
    *ret_remote = *ret_local;
    if (*text == ':' && (text++, !read_port(&text, ret_remote)))
        return false;
    return *text == '\0' && *ret_remote != 0;
}

int port_forward_listen(uint16_t *port)
{
    struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(*port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(fd, (struct sockaddr *)&at, sizeof(at)) == 0 && listen(fd, SOMAXCONN) == 0 &&
        getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}) == 0) {
        *port = ntohs(at.sin_port);
        return fd;
    }
    int error = errno;

    close(fd);
    errno = error;
    return -1;
}

int port_forward_serve(struct connection *conn, int listener, const char *instance, uint16_t port)
{
    connection_close(conn); /* it would not survive fork() */
    signal(SIGCHLD, SIG_IGN);
    for (;;) {
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

        if (fd < 0 && (errno == EINTR || errno == ECONNABORTED))
            continue;
        pid_t pid = fd >= 0 ? spawn_fork(SIGTERM) : -1;

        if (pid < 0)
            return kith_failed("cannot accept a connection: %s", strerror(errno));
        if (pid == 0) {
            signal(SIGPIPE, SIG_IGN);
            close(listener);
            dup2(fd, STDIN_FILENO);
            dup2(fd, STDOUT_FILENO);
            _exit(exec_connect(conn, instance, port));
        }
        close(fd);
    }
}
