#include "daemon/network/held_ports.h"

#include "core/network/network_range.h"
#include "core/network/ruleset.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#define SSH_PORT        22
#define SSH_RESERVED_US (10 * KITH_MIN)

struct held_port {
    struct host_port at;
    int fd;
};

/* Returns a bound socket that does not listen, or -1 with errno set. */
static int reserve_port(const struct host_port *at)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(at->port), .sin_addr = {htonl(at->address)}};
    bool tcp = at->protocol == PORT_PROTOCOL_TCP;
    int fd = socket(AF_INET, (tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC, 0);

    if (fd >= 0) /* listener_watch.h ignores sockets with this mark */
        setsockopt(fd, SOL_SOCKET, SO_MARK, &(int){RULESET_MARK}, sizeof(int));
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof address) == 0)
        return fd;
    /* Connections in TIME_WAIT of a program that has exited are no conflict. */
    if (tcp && errno == EADDRINUSE &&
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
        bind(fd, (struct sockaddr *)&address, sizeof address) == 0) {
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){0}, sizeof(int));
        return fd;
    }
    int error = errno;

    close(fd);
    errno = error;
    return -1;
}

/* Like reserve_port(), but fails for port 22 if another program had it within SSH_RESERVED_US. Taking the port of an
 * sshd that is only restarting would lock the administrator out of the host. */
static int reserve_unless_ssh(struct held_ports *h, const struct host_port *at)
{
    int fd = reserve_port(at);

    if (at->port != SSH_PORT || at->protocol != PORT_PROTOCOL_TCP)
        return fd;
    if (fd < 0 && errno == EADDRINUSE) {
        h->ssh_reserved_until_us = clock_now_us() + SSH_RESERVED_US;
    } else if (fd >= 0 && clock_now_us() < h->ssh_reserved_until_us) {
        close(fd);
        errno = EADDRINUSE;
        return -1;
    }
    return fd;
}

/* Runs before any bind, because a port that moves to another address would conflict with itself. */
static void release_unwanted(struct held_ports *h, const struct network_plan *plan)
{
    uint32_t k = 0, kept = 0;

    for (uint32_t i = 0; i < h->count; i++) {
        while (k < plan->ports_n &&
               host_port_compare(&plan->ports[k].host_port, &h->items[i].at) < 0)
            k++;
        if (k < plan->ports_n && host_port_compare(&plan->ports[k].host_port, &h->items[i].at) == 0)
            h->items[kept++] = h->items[i];
        else
            close(h->items[i].fd);
    }
    h->count = kept;
}

void held_ports_update(struct held_ports *h, struct network_plan *plan,
                       struct network_status *status, struct arena *mem)
{
    struct held_port *items = mem_grow(NULL, plan->ports_n + 1, sizeof *items);
    struct plan_port *served = arena_array(mem, plan->ports_n, sizeof *served);
    struct host_port *taken =
        arena_array(mem, NETWORK_STATUS_PORTS_IN_USE_MAX_ITEMS, sizeof *taken);
    uint32_t old_index = 0, n = 0;

    release_unwanted(h, plan);
    status->ports_in_use = taken;
    status->ports_in_use_n = 0;
    for (uint32_t k = 0; k < plan->ports_n; k++) {
        const struct host_port *at = &plan->ports[k].host_port;
        bool is_bound = old_index < h->count && host_port_compare(&h->items[old_index].at, at) == 0;
        int fd = is_bound ? h->items[old_index++].fd : reserve_unless_ssh(h, at);

        if (fd >= 0) {
            items[n] = (struct held_port){*at, fd};
            served[n++] = plan->ports[k];
        } else if (errno != EADDRNOTAVAIL && /* the address is another host's */
                   status->ports_in_use_n < NETWORK_STATUS_PORTS_IN_USE_MAX_ITEMS) {
            taken[status->ports_in_use_n++] = *at;
        }
    }
    mem_free(h->items);
    h->items = items;
    h->count = n;
    plan->ports = served;
    plan->ports_n = n;
}

void held_ports_deinit(struct held_ports *h)
{
    release_unwanted(h, &(struct network_plan){0});
    mem_free(h->items);
    *h = (struct held_ports){0};
}
