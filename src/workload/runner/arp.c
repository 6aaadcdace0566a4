#include "workload/runner/arp.h"

#include "lib/os/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <netinet/if_ether.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PROBES   3
#define PROBE_US (100 * KITH_MS)

/* Returns a packet socket, or -1 with errno. *ret receives the link's own hardware address. */
static int open_link(unsigned link, struct sockaddr_ll *ret)
{
    socklen_t size = sizeof(*ret);
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    *ret = (struct sockaddr_ll){
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP), .sll_ifindex = (int)link};
    if (fd < 0)
        return -1;
    int error = bind(fd, (struct sockaddr *)ret, size) != 0 ||
                        getsockname(fd, (struct sockaddr *)ret, &size) != 0
                    ? errno
                : ret->sll_hatype != ARPHRD_ETHER ? EOPNOTSUPP
                                                  : 0;

    if (!error)
        return fd;
    close(fd);
    errno = error;
    return -1;
}

static int broadcast_request(int fd, struct sockaddr_ll link, const uint8_t *sender,
                             const uint8_t *target)
{
    struct ether_arp request = {
        .ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, 4, htons(ARPOP_REQUEST)}};

    memcpy(request.arp_sha, link.sll_addr, ETH_ALEN);
    memcpy(request.arp_spa, sender, 4);
    memcpy(request.arp_tpa, target, 4);
    memset(link.sll_addr, 0xff, ETH_ALEN);
    return sendto(fd, &request, sizeof(request), 0, (struct sockaddr *)&link, sizeof(link)) < 0
               ? errno
               : 0;
}

static int await_owner(int fd, const uint8_t address[4], char ret[ARP_MAC_TEXT])
{
    kith_time until_us = clock_now_us() + PROBE_US, left_us;
    struct ether_arp seen;

    while ((left_us = until_us - clock_now_us()) > 0 &&
           poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)(left_us / KITH_MS)) > 0) {
        const uint8_t *mac = seen.arp_sha;

        if (recv(fd, &seen, sizeof(seen), MSG_DONTWAIT) != (ssize_t)sizeof(seen) ||
            memcmp(seen.arp_spa, address, 4) != 0)
            continue;
        snprintf(ret, ARP_MAC_TEXT, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3],
                 mac[4], mac[5]);
        return EADDRINUSE;
    }
    return 0;
}

int arp_probe(unsigned link, const uint8_t address[4], char ret_owner[ARP_MAC_TEXT])
{
    static const uint8_t zero_address[4];
    struct sockaddr_ll own;
    int fd = open_link(link, &own), error = fd < 0 ? errno : 0;

    for (int i = 0; !error && i < PROBES; i++) {
        error = broadcast_request(fd, own, zero_address, address);
        if (!error)
            error = await_owner(fd, address, ret_owner);
    }
    if (fd >= 0)
        close(fd);
    return error;
}

int arp_announce(unsigned link, const uint8_t address[4])
{
    struct sockaddr_ll own;
    int fd = open_link(link, &own);

    if (fd < 0)
        return errno;
    int error = broadcast_request(fd, own, address, address);

    close(fd);
    return error;
}
