#include "api/http/server_internal.h"

#include "core/network/network_range.h"
#include "lib/base/default_ports.h"
#include "lib/os/listen.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/un.h>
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

static struct listener *add_listener(struct server *s, int fd, const char *address, struct buf *why)
{
    struct listener *l = &s->listeners[s->listeners_n];

    l->daemon = server_start(s, fd, server_strip_scheme(address) != address);
    if (!l->daemon) {
        buf_printf(why, "%s: libmicrohttpd does not start", address);
        return NULL;
    }
    l->epoll_fd = MHD_get_daemon_info(l->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    s->listeners_n++;
    return l;
}

int server_listen(struct server *s, const char *address, struct buf *why)
{
    const char *bare = server_strip_scheme(address);

    if (s->listeners_n == SERVER_ADDRESSES_MAX) {
        buf_printf(why, "%d addresses at most", SERVER_ADDRESSES_MAX);
        return 1;
    }
    int fd = listen_open(bare, SOCK_STREAM, why);

    if (fd < 0)
        return 1;
    set_options(fd);
    if (add_listener(s, fd, address, why))
        return 0;
    close(fd);
    return 1;
}

/* The nftables table keeps other machines out too, but another program may flush it. */
static void accept_container(void *arg)
{
    const struct container_listener *c = arg;
    struct sockaddr_in from = {0};
    socklen_t len = sizeof(from);
    int fd = accept4(c->fd, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd < 0)
        return;
    uint32_t client = ntohl(from.sin_addr.s_addr);

    if (block_of(client) != c->block || client == block_gateway(c->block))
        close(fd);
    else /* closes `fd` on failure */
        (void)MHD_add_connection(c->daemon, fd, (const struct sockaddr *)&from, len);
}

static void close_container_socket(struct container_listener *c)
{
    pollset_remove(&c->item);
    if (c->block)
        close(c->fd);
    c->block = 0;
}

int server_listen_for_containers(struct server *s, uint32_t block, struct buf *why)
{
    struct container_listener *c = &s->containers;
    struct pollset *set = s->disconnect_item.set;
    char address[sizeof("255.255.255.255:65535")];

    if (block == c->block)
        return 0;
    close_container_socket(c);
    if (!block)
        return 0;
    snprintf(address, sizeof(address), "%s:%d", ipv4_text(block_gateway(block)).s,
             PORT_PRIVATE_API);
    if (!c->daemon) {
        struct listener *l = add_listener(s, /* fd= */ -1, address, why);

        if (!l)
            return 1;
        c->daemon = l->daemon;
        pollset_add_fd(set, &l->item, l->epoll_fd, /* on_ready= */ NULL, /* arg= */ NULL);
    }
    c->fd = listen_open(address, SOCK_STREAM, why);
    if (c->fd < 0)
        return 1;
    c->block = block;
    set_options(c->fd);
    pollset_add_fd(set, &c->item, c->fd, accept_container, c);
    return 0;
}

/* The client's address is unknown. It becomes 0.0.0.0, which is neither this host nor a container. */
static void accept_tunnel(void *arg)
{
    const struct tunnel_listener *t = arg;
    const struct sockaddr_in from = {.sin_family = AF_INET};
    int fd = accept4(t->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd >= 0) /* closes `fd` on failure */
        (void)MHD_add_connection(t->daemon, fd, (const struct sockaddr *)&from, sizeof(from));
}

/* Binds through the directory's descriptor, because sun_path is short. */
static bool listen_in(int fd, int dir, const char *name)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    snprintf(at.sun_path, sizeof(at.sun_path), "/proc/self/fd/%d/%s", dir, name);
    (void)unlinkat(dir, name, 0);
    return bind(fd, (struct sockaddr *)&at, sizeof(at)) == 0 && fchmodat(dir, name, 0600, 0) == 0 &&
           listen(fd, LISTEN_BACKLOG) == 0;
}

int server_listen_for_tunnels(struct server *s, const char *directory, const char *name,
                              struct buf *why)
{
    int dir = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = dir < 0 ? -1 : socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const struct listener *l = NULL;

    if (fd >= 0 && listen_in(fd, dir, name))
        l = add_listener(s, /* fd= */ -1, name, why);
    else
        buf_printf(why, "cannot listen on %s/%s: %s", directory, name, strerror(errno));
    if (l)
        s->tunnel = (struct tunnel_listener){.daemon = l->daemon, .fd = fd};
    else if (fd >= 0)
        close(fd);
    if (dir >= 0)
        close(dir);
    return !l;
}

void server_add_to_pollset(struct server *s, struct pollset *p)
{
    for (unsigned i = 0; i < s->listeners_n; i++)
        pollset_add_fd(p, &s->listeners[i].item, s->listeners[i].epoll_fd, /* on_ready= */ NULL,
                       /* arg= */ NULL);
    if (s->tunnel.daemon)
        pollset_add_fd(p, &s->tunnel.item, s->tunnel.fd, accept_tunnel, &s->tunnel);
    pollset_add_fd(p, &s->disconnect_item, s->disconnect_fd, /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add_fd(p, &s->sockets.item, s->sockets.epoll_fd, /* on_ready= */ NULL, /* arg= */ NULL);
}

void server_remove_from_pollset(struct server *s)
{
    for (unsigned i = 0; i < s->listeners_n; i++)
        pollset_remove(&s->listeners[i].item);
    close_container_socket(&s->containers);
    pollset_remove(&s->tunnel.item);
    pollset_remove(&s->disconnect_item);
    pollset_remove(&s->sockets.item);
}
