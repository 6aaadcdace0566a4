#ifndef KITH_DAEMON_PATH_PROBER_H
#define KITH_DAEMON_PATH_PROBER_H
/*
 * Sends the probes of core/network/path_check.h, and lets other hosts probe this one.
 *
 * The probe address is in a network namespace behind a veth pair, so a firewall treats it like a container. A probe is
 * a UDP datagram to a closed port, as in traceroute, and the reply is the ICMP error that quotes it. So the kernel
 * replies however busy the daemon is. An echo request would not do: many firewalls forward those and nothing else.
 *
 * The namespace has no process. It exists as long as the socket in it.
 */
#include "core/network/path_check.h"
#include "workload/runtime/netlink.h"

struct path_prober { /* closed when zeroed */
    uint32_t block;  /* 0: closed */
    char link[16];
    int inner_fd, host_fd;
};

/* Opens the prober for this block, or repairs it. Returns 0 or an errno. */
int path_prober_open(struct path_prober *p, struct netlink *routes, uint32_t block);
void path_prober_close(struct path_prober *p, struct netlink *routes);

/* These two need an open prober, and do not block. */
void path_prober_send_round(struct path_prober *p, struct path_check *check);
void path_prober_read_replies(const struct path_prober *p, struct path_check *check);

/* Single probes, on a socket of the caller. Opening returns 0 or an errno; close *ret_fd unless it is negative. */
int path_prober_open_socket(int *ret_fd, uint32_t address);
void path_prober_send(int fd, const struct path_probe *probe);
bool path_prober_next_reply(int fd, struct path_probe *ret); /* false: none is queued */

#endif
