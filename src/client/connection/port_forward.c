#include "client/connection/port_forward.h"

#include "client/connection/exec_session.h"
#include "client/connection/revocation.h"
#include "lib/os/spawn.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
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

struct forwarder {
    struct connection *conn;
    const char *instance;
    uint16_t port;
    int listener;
    int revoked_fd; /* an eventfd, by which a child reports that the credentials are refused */
};

static int run_child(const struct forwarder *f, int fd)
{
    signal(SIGPIPE, SIG_IGN);
    close(f->listener);
    dup2(fd, STDIN_FILENO);
    dup2(fd, STDOUT_FILENO);
    int status = exec_connect(f->conn, f->instance, f->port);

    if (status == KITH_DONE)
        return status;
    shutdown(fd, SHUT_RDWR); /* its client need not wait for the check */
    if (revocation_find(f->conn))
        (void)eventfd_write(f->revoked_fd, 1);
    return status;
}

static int serve_next(const struct forwarder *f)
{
    struct pollfd ready[] = {{.fd = f->revoked_fd, .events = POLLIN},
                             {.fd = f->listener, .events = POLLIN}};
    int count = poll(ready, 2, -1);

    if (count > 0 && ready[0].revents)
        return kith_failed("stopped forwarding: the cluster no longer accepts the token or key");
    int fd = count > 0 ? accept4(f->listener, NULL, NULL, SOCK_CLOEXEC) : -1;

    if (fd < 0 && (errno == EINTR || errno == ECONNABORTED))
        return KITH_DONE;
    pid_t pid = fd >= 0 ? spawn_fork(SIGTERM) : -1;

    if (pid == 0)
        _exit(run_child(f, fd));
    int status =
        pid < 0 ? kith_failed("cannot accept a connection: %s", strerror(errno)) : KITH_DONE;

    if (fd >= 0)
        close(fd);
    return status;
}

int port_forward_serve(struct connection *conn, int listener, const char *instance, uint16_t port)
{
    struct forwarder f = {conn, instance, port, listener, .revoked_fd = eventfd(0, EFD_CLOEXEC)};
    int status = KITH_DONE;

    if (f.revoked_fd < 0)
        return kith_failed("cannot accept connections: %s", strerror(errno));
    connection_close(conn); /* it would not survive fork() */
    signal(SIGCHLD, SIG_IGN);
    while (status == KITH_DONE)
        status = serve_next(&f);
    close(f.revoked_fd);
    return status;
}
