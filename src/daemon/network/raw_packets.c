#include "daemon/network/raw_packets.h"

#include "lib/os/log.h"

#include <errno.h>
#include <netinet/ip.h>
#include <string.h>
#include <unistd.h>

#define QUEUE_BYTES (16 << 20) /* for a burst to all clients of a host */

void raw_packets_send(struct bytes packets)
{
    if (!packets.len)
        return;
    int fd = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_RAW);

    if (fd < 0) {
        log_line(LOG_WARN_,
                 "clients of published ports may wait, because there is no raw socket (%s); "
                 "kithd needs CAP_NET_RAW",
                 strerror(errno));
        return;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){QUEUE_BYTES}, sizeof(int));
    for (size_t at = 0; at < packets.len;) {
        struct iphdr ip;

        memcpy(&ip, packets.data + at, sizeof ip);
        struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr = {ip.daddr}};

        (void)sendto(fd, packets.data + at, ntohs(ip.tot_len), 0, (struct sockaddr *)&to,
                     sizeof to);
        at += ntohs(ip.tot_len);
    }
    close(fd);
}
