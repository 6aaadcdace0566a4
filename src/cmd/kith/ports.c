/* `kith ports` and `kith forward`. */
#include "cmd/kith/ask.h"
#include "os/spawn.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int kith_ports(struct kith *k)
{
    return ask_and_show(k, WIRE_GET_PORTS, &(struct get_ports){0}, WIRE_PORT_LIST, VIEW_LIST);
}

/* Moves past a number up to 65535. */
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

static bool read_ports(const char *text, uint16_t *ret_local, uint16_t *ret_remote)
{
    if (!read_port(&text, ret_local))
        return false;
    *ret_remote = *ret_local;
    if (*text == ':' && (text++, !read_port(&text, ret_remote)))
        return false;
    return *text == '\0' && *ret_remote != 0;
}

/* -1 with errno. */
static int listen_at(uint16_t *port)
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

/* Each connection has a process, whose standard input and output it is. */
static int serve(struct kith *k, int listener, uint16_t port)
{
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
            _exit(kith_exec_connect(k, port));
        }
        close(fd);
    }
}

int kith_forward(struct kith *k)
{
    const char *what = kith_word(k, 0);
    struct get_instances question = {.service = bytes_of(what, strcspn(what, "/"))};
    uint16_t local, remote;
    int status = KITH_DONE;

    if (!read_ports(kith_word(k, 1), &local, &remote))
        return kith_usage(k, "expected PORT or LOCAL:PORT, such as 5432 or 15432:5432");
    if (strlen(what) > EXEC_INSTANCE_MAX)
        return kith_usage(k, "the name of the service is too long");
    if (!ask(k, WIRE_GET_INSTANCES, &question, WIRE_INSTANCES, &status))
        return status;
    ask_hang_up(k); /* a connection does not survive fork() */
    int listener = listen_at(&local);

    if (listener < 0)
        return kith_failed("cannot listen on 127.0.0.1:%u: %s; choose another port, such as 0:%u",
                           local, strerror(errno), remote);
    /* Scripts read the address as the first word. */
    buf_printf(&k->out, "127.0.0.1:%u forwards to port %u of %s\n", local, remote, what);
    status = kith_print(k);
    if (status == KITH_DONE)
        status = serve(k, listener, remote);
    close(listener);
    return status;
}
