#include "addons/bus/gateway/daemon/gateway_ports.h"

#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/gateway/daemon/gateway_http.h"
#include "addons/bus/nats/bus_link.h"
#include "core/control/services/bus.h"
#include "core/network/network_range.h"
#include "lib/base/default_ports.h"
#include "lib/os/listen.h"

#include <errno.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int gateway_ports_drop_root(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct kept[_LINUX_CAPABILITY_U32S_3] = {
        {.effective = CAP_TO_MASK(CAP_NET_BIND_SERVICE),
         .permitted = CAP_TO_MASK(CAP_NET_BIND_SERVICE)}};

    if (geteuid() != 0)
        return KITH_DONE;
    (void)prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0);
    if (bus_drop_root(BUS_GATEWAY))
        return KITH_FAILED;
    return syscall(SYS_capset, &header, kept)
               ? kith_failed("cannot drop its capabilities: %s", strerror(errno))
               : KITH_DONE;
}

/* The private address may not be on an interface yet. Only the same user can share the port. */
static int open_socket(uint32_t address)
{
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_port = htons(PORT_BUS_GATEWAY),
                            .sin_addr.s_addr = htonl(address)};
    int on = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
    setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (bind(fd, (const struct sockaddr *)&a, sizeof(a)) == 0 && listen(fd, LISTEN_BACKLOG) == 0)
        return fd;
    int error = errno;

    close(fd);
    errno = error;
    return -1;
}

/* Returns false if the socket cannot be opened. */
static bool move_listener(struct gateway *g, struct gateway_listener *l, uint32_t address)
{
    if (l->address == address)
        return true;
    if (l->address) {
        gateway_http_accept(g, l->fd); /* Closing would reset the connections that wait. */
        close(l->fd);
    }
    l->fd = address ? open_socket(address) : -1;
    l->address = l->fd < 0 ? 0 : address;
    if (l->address)
        gateway_watch(g, GATEWAY_SOURCE_LISTENER, l->fd, EPOLLIN);
    else if (address && !l->has_warned)
        kith_progress("cannot listen on %s:%d: %s", ipv4_text(address).s, PORT_BUS_GATEWAY,
                      strerror(errno));
    l->has_warned = l->address != address;
    return l->address == address;
}

static void set_health(struct gateway *g, struct gateway_ports *p, bool healthy)
{
    struct buf why = {0};

    if (healthy == p->is_healthy)
        return;
    if (p->is_healthy)
        close(p->health_fd);
    p->health_fd = healthy ? listen_open(p->health_address, SOCK_STREAM, &why) : -1;
    p->is_healthy = p->health_fd >= 0;
    if (p->is_healthy)
        gateway_watch(g, GATEWAY_SOURCE_HEALTH, p->health_fd, EPOLLIN);
    else if (healthy)
        kith_progress("%s", buf_cstr(&why));
    buf_deinit(&why);
}

/* Several daemons on one machine have different loopback addresses. */
static uint32_t choose_loopback(const struct gateway_plan *plan)
{
    uint32_t own;

    return ipv4_parse(&own, plan->host_addr) && ipv4_is_loopback(own) ? own : INADDR_LOOPBACK;
}

static void retry_ports(struct gateway *g, void *user)
{
    gateway_ports_reconcile(g, user);
}

void gateway_ports_reconcile(struct gateway *g, struct gateway_ports *p)
{
    const struct gateway_plan *plan = g->directory && !g->stopping ? &g->directory->plan : NULL;
    bool listens = move_listener(g, &p->containers, plan ? plan->private_address : 0);

    listens &= move_listener(g, &p->loopback, plan ? choose_loopback(plan) : 0);
    bool healthy = plan && listens && gateway_bus_nats(g);

    set_health(g, p, healthy);
    if (!listens || healthy != p->is_healthy)
        gateway_timer_set(g, &p->retry, clock_now_us() + KITH_SEC, retry_ports, p);
}

void gateway_ports_on_health_check(const struct gateway_ports *p)
{
    int fd = p->is_healthy ? accept4(p->health_fd, NULL, NULL, SOCK_CLOEXEC) : -1;

    if (fd >= 0)
        close(fd);
}
