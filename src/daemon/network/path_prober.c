#include "daemon/network/path_prober.h"

#include <net/if.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <time.h>

#include "core/network/network_range.h"
#include "core/network/ruleset.h"
#include "lib/base/mem.h"
#include "workload/runtime/netdev.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/errqueue.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HEADER_BYTES  28u       /* IPv4 and UDP */
#define LINK_MTU      65535u    /* only the tunnel limits a probe */
#define QUEUE_BYTES   (1 << 20) /* holds the replies of a whole round */
#define SEND_ATTEMPTS 3

/* ---- the namespace ---- */

int path_prober_open_socket(int *ret_fd, uint32_t address)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(address)}};
    int fd = *ret_fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    /* IP_PMTUDISC_PROBE forbids fragmentation, and ignores the MTU of the route. */
    if (fd < 0 || bind(fd, (struct sockaddr *)&at, sizeof at) != 0 ||
        setsockopt(fd, IPPROTO_IP, IP_RECVERR, &(int){1}, sizeof(int)) != 0 ||
        setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &(int){IP_PMTUDISC_PROBE}, sizeof(int)) != 0)
        return errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){QUEUE_BYTES}, sizeof(int));
    return 0;
}

static int open_namespace(void)
{
    return open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
}

/* Runs in the new namespace. `routes` still belongs to the host's. */
static int set_up_inner_end(struct path_prober *p, struct netlink *routes)
{
    int netns = open_namespace();

    if (netns < 0)
        return errno;
    int error = netdev_add_veth(routes, p->link, /* group= */ 0, LINK_MTU, netns);

    close(netns);
    if (!error)
        error = netdev_set_up_namespace(block_probe_address(p->block), block_gateway(p->block));
    if (!error)
        error = netdev_sysctl("0", "ipv4/icmp_ratemask");
    return error ? error : path_prober_open_socket(&p->inner_fd, block_probe_address(p->block));
}

static int create_namespace(struct path_prober *p, struct netlink *routes)
{
    int host = open_namespace();

    if (host < 0)
        return errno;
    bool entered = unshare(CLONE_NEWNET) == 0;
    int error = entered ? set_up_inner_end(p, routes) : errno;

    if (entered && setns(host, CLONE_NEWNET) != 0)
        abort(); /* this thread would configure the wrong namespace */
    close(host);
    return error;
}

int path_prober_open(struct path_prober *p, struct netlink *routes, uint32_t block)
{
    int error = 0;

    if (p->block != block || !if_nametoindex(p->link)) {
        path_prober_close(p, routes);
        *p = (struct path_prober){.block = block, .inner_fd = -1, .host_fd = -1};
        snprintf(p->link, sizeof p->link, NETDEV_VETH "%08x", block_probe_address(block));
        error = create_namespace(p, routes);
        if (!error)
            error = path_prober_open_socket(&p->host_fd, block_gateway(block));
    }
    if (!error)
        error = netdev_set_up_veth(routes, p->link);
    if (!error)
        error =
            netdev_add_address(routes, p->link, block_gateway(block), block_probe_address(block));
    if (error)
        path_prober_close(p, routes);
    return error;
}

void path_prober_close(struct path_prober *p, struct netlink *routes)
{
    if (!p->block)
        return;
    (void)netdev_delete(routes, p->link);
    if (p->inner_fd >= 0)
        close(p->inner_fd);
    if (p->host_fd >= 0)
        close(p->host_fd);
    *p = (struct path_prober){0};
}

/* ---- probes ---- */

static uint32_t target_address(const struct path_probe *probe)
{
    return probe->kind == PATH_PROBE_TUNNEL ? block_gateway(probe->block)
                                            : block_probe_address(probe->block);
}

/* The payload starts with the struct itself, which only this process reads again. */
void path_prober_send(int fd, const struct path_probe *probe)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(RULESET_PROBE_PORT),
                             .sin_addr = {htonl(target_address(probe))}};
    size_t size = probe->size - HEADER_BYTES;
    void *payload = mem_alloc(size);

    memcpy(payload, probe, sizeof *probe);
    /* Each reply also makes the next call fail once. */
    for (int i = 0; i < SEND_ATTEMPTS; i++)
        if (sendto(fd, payload, size, 0, (struct sockaddr *)&to, sizeof to) >= 0)
            break;
    mem_free(payload);
}

static void send_probe(void *arg, const struct path_probe *probe)
{
    const struct path_prober *p = arg;
    int fd = probe->kind == PATH_PROBE_FULL || probe->kind == PATH_PROBE_SMALL ? p->inner_fd
                                                                               : p->host_fd;

    path_prober_send(fd, probe);
}

void path_prober_send_round(struct path_prober *p, struct path_check *check)
{
    path_check_start_round(check, send_probe, p);
}

struct icmp_report { /* the control message IP_RECVERR of ip(7) */
    struct sock_extended_err error;
    struct sockaddr_in sender;
};

/* A firewall may reject a probe with the same error, but not from the target's address. */
static bool is_reply(const struct cmsghdr *header, const struct path_probe *probe)
{
    struct icmp_report report;

    if (header == NULL || header->cmsg_type != IP_RECVERR ||
        header->cmsg_len < CMSG_LEN(sizeof report))
        return false;
    memcpy(&report, CMSG_DATA(header), sizeof report);
    return report.error.ee_origin == SO_EE_ORIGIN_ICMP &&
           report.error.ee_type == ICMP_DEST_UNREACH && report.error.ee_code == ICMP_PORT_UNREACH &&
           ntohl(report.sender.sin_addr.s_addr) == target_address(probe);
}

bool path_prober_next_reply(int fd, struct path_probe *ret)
{
    for (;;) {
        alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct icmp_report))];
        struct msghdr message = {.msg_iov = &(struct iovec){ret, sizeof *ret},
                                 .msg_iovlen = 1,
                                 .msg_control = control,
                                 .msg_controllen = sizeof control};
        ssize_t size = recvmsg(fd, &message, MSG_ERRQUEUE);

        if (size < 0)
            return false;
        if ((size_t)size == sizeof *ret && is_reply(CMSG_FIRSTHDR(&message), ret))
            return true;
    }
}

void path_prober_read_replies(const struct path_prober *p, struct path_check *check)
{
    struct path_probe probe;

    while (path_prober_next_reply(p->inner_fd, &probe) ||
           path_prober_next_reply(p->host_fd, &probe))
        path_check_on_reply(check, &probe);
}
