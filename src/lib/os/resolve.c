#include "lib/os/resolve.h"

#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct name_query {
    char host[NI_MAXHOST], port[sizeof("65535")];
};

static struct resolved look_up(const struct name_query *q, int flags)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV | flags};
    struct resolved r = {0};
    struct addrinfo *all;
    int rc = getaddrinfo(q->host, q->port, &hints, &all);

    if (rc != 0)
        return (struct resolved){.error = gai_strerror(rc)};
    for (const struct addrinfo *a = all; a && r.count < RESOLVE_ADDRESSES; a = a->ai_next)
        memcpy(&r.addresses[r.count++], a->ai_addr, a->ai_addrlen);
    freeaddrinfo(all);
    return r;
}

/* getaddrinfo() cannot be interrupted. This thread shares only a socket with its caller, so the caller can abandon
 * it. */
static void *resolver_thread(void *arg)
{
    int fd = (int)(intptr_t)arg;
    struct name_query q;

    if (recv(fd, &q, sizeof(q), 0) == sizeof(q)) {
        struct resolved r = look_up(&q, 0);

        (void)send(fd, &r, sizeof(r), MSG_NOSIGNAL);
    }
    close(fd);
    return NULL;
}

static struct resolved query_thread(int fd, const struct name_query *q, int cancel_fd)
{
    struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = cancel_fd, .events = POLLIN}};
    struct resolved r;

    if (send(fd, q, sizeof(*q), MSG_NOSIGNAL) != sizeof(*q) || poll(fds, 2, -1) < 0 ||
        recv(fd, &r, sizeof(r), MSG_DONTWAIT) != sizeof(r))
        return (struct resolved){.error = "the name lookup was cancelled"};
    return r;
}

struct resolved resolve_host(struct bytes host, uint16_t port, int cancel_fd)
{
    struct name_query q = {0};
    pthread_t thread;
    int pair[2];

    snprintf(q.host, sizeof(q.host), BYTES_FMT, BYTES_ARG(host));
    snprintf(q.port, sizeof(q.port), "%u", (unsigned)port);
    struct resolved r = look_up(&q, AI_NUMERICHOST);

    if (r.count > 0)
        return r;
    r.error = "no file descriptor or thread is left for the name lookup";
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return r;
    if (pthread_create(&thread, NULL, resolver_thread, (void *)(intptr_t)pair[1]) == 0) {
        pthread_detach(thread);
        r = query_thread(pair[0], &q, cancel_fd);
    } else {
        close(pair[1]);
    }
    close(pair[0]);
    return r;
}
