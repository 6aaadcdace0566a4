#include "api/http/server_internal.h"

#include "lib/os/listen.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

unsigned server_connection_limit(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY)
        return SERVER_CONNECTIONS_MAX;
    rlim_t half = files.rlim_cur / 2;
    rlim_t rest =
        files.rlim_cur > SERVER_FILES_RESERVED ? files.rlim_cur - SERVER_FILES_RESERVED : 0;
    rlim_t allowed = half > rest ? half : rest;

    return allowed < SERVER_CONNECTIONS_MAX ? (unsigned)allowed : SERVER_CONNECTIONS_MAX;
}

/* Accepted sockets inherit these options. TCP keepalive detects clients whose host has vanished. SO_SNDBUF bounds
 * the kernel memory of a client that does not read. */
static void set_options(int fd)
{
    const int on = 1, sndbuf = SERVER_SNDBUF_BYTES, after_s = SERVER_SILENT_S / 2,
              every_s = SERVER_SILENT_S / 6, probes = 3;

    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &sndbuf, sizeof(sndbuf));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &after_s, sizeof(after_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &every_s, sizeof(every_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
}

const char *server_strip_scheme(const char *address)
{
    size_t len = strlen(SERVER_TLS);

    return strncmp(address, SERVER_TLS, len) == 0 ? address + len : address;
}

int server_listen(struct server *s, const char *address, struct buf *why)
{
    struct listener *l = &s->listeners[s->listeners_n];
    const char *bare = server_strip_scheme(address);

    if (s->listeners_n == SERVER_ADDRESSES_MAX) {
        buf_printf(why, "%d addresses at most", SERVER_ADDRESSES_MAX);
        return 1;
    }
    int fd = listen_open(bare, SOCK_STREAM, why);

    if (fd < 0)
        return 1;
    set_options(fd);
    l->daemon = server_start(s, fd, bare != address);
    if (!l->daemon) {
        buf_printf(why, "%s: libmicrohttpd does not start", address);
        close(fd);
        return 1;
    }
    l->epoll_fd = MHD_get_daemon_info(l->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    s->listeners_n++;
    return 0;
}

void server_add_to_pollset(struct server *s, struct pollset *p)
{
    for (unsigned i = 0; i < s->listeners_n; i++)
        pollset_add_fd(p, &s->listeners[i].item, s->listeners[i].epoll_fd, /* on_ready= */ NULL,
                       /* arg= */ NULL);
    pollset_add_fd(p, &s->disconnect_item, s->disconnect_fd, /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add_fd(p, &s->sockets.item, s->sockets.epoll_fd, /* on_ready= */ NULL, /* arg= */ NULL);
}

void server_remove_from_pollset(struct server *s)
{
    for (unsigned i = 0; i < s->listeners_n; i++)
        pollset_remove(&s->listeners[i].item);
    pollset_remove(&s->disconnect_item);
    pollset_remove(&s->sockets.item);
}
