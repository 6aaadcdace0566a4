#include "addons/bus/nats/nats_socket.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

bool nats_socket_parse_address(struct bytes server, char *host, size_t size, const char **port)
{
    struct bytes scheme = bytes_str("tls://");

    if (bytes_starts(server, scheme))
        server = bytes_of(server.data + scheme.len, server.len - scheme.len);
    if (!server.len || server.len >= size)
        return false;
    memcpy(host, server.data, server.len);
    host[server.len] = 0;
    char *colon = strrchr(host, ':');

    if (!colon)
        return false;
    *colon = 0;
    *port = colon + 1;
    if (host[0] == '[' && colon[-1] == ']') {
        colon[-1] = 0;
        memmove(host, host + 1, strlen(host));
    }
    return true;
}

const char *nats_socket_connect(int *ret_fd, const char *host, const char *port, int64_t timeout_ms)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    int error = 0;
    socklen_t size = sizeof(error);
    int r = getaddrinfo(host, port, &hints, &found);

    *ret_fd = -1;
    if (r)
        return gai_strerror(r);
    *ret_fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (*ret_fd < 0 || connect(*ret_fd, found->ai_addr, found->ai_addrlen))
        error = errno;
    freeaddrinfo(found);
    if (error && error != EINPROGRESS)
        return strerror(error);
    struct pollfd p = {.fd = *ret_fd, .events = POLLOUT};

    if (timeout_ms <= 0 || poll(&p, 1, (int)timeout_ms) == 0)
        return "it does not answer in time";
    if (getsockopt(*ret_fd, SOL_SOCKET, SO_ERROR, &error, &size))
        error = errno;
    return error ? strerror(error) : NULL;
}

void nats_socket_set_options(int fd, int silent_s)
{
    const int on = 1, idle_s = (silent_s + 3) / 4, silent_ms = silent_s * 1000;

    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &idle_s, sizeof(idle_s));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silent_ms, sizeof(silent_ms));
}
