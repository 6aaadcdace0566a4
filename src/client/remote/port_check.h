#ifndef KITH_REMOTE_PORT_CHECK_H
#define KITH_REMOTE_PORT_CHECK_H
/*
 * Checks the ports between all pairs of hosts, in both directions. Each host runs `kith remote ports`. On a new host,
 * that command listens in place of the daemon. UDP is received on a raw socket, behind the firewall, because WireGuard
 * may hold the port and never responds to unknown peers. The datagram also proves that an address belongs to the
 * intended host.
 *
 * The protocol is line-based: the request is JSON; the host prints a marker when it listens; an empty line starts the
 * check; the result is JSON. The host keeps listening and sending until its input closes.
 */
#include "client/remote/ssh.h"

#define PORT_CHECK_COMMAND   "kith remote ports"
#define PORT_CHECK_HOSTS_MAX 64
#define PORT_CHECK_PORTS     4 /* the daemon's three, and WireGuard's */

struct port_path {        /* from one host to another */
    uint32_t closed;      /* how many of the PORT_CHECK_PORTS */
    const char *problems; /* a line for each */
    bool tcp_closed;      /* any of those is a TCP port */
    bool mesh_closed;     /* the mesh's port neither accepts nor refuses connections */
};

struct port_check_host {
    const char *name, *address;
    const char *bind;     /* differs from `address` behind NAT */
    uint16_t client_port; /* of a daemon that listens there; 0: none does */
    bool is_member;
    struct ssh_session session; /* runs PORT_CHECK_COMMAND as root */
    struct port_path *paths;    /* the result: to this host, from each one */
};

/* Finishes the sessions. Returns false, with a line in *why for each host that could not take part. */
bool port_check_run(struct port_check_host *hosts, uint32_t n, struct arena *mem, struct buf *why);

/* The host's side, on standard input and output. Returns false with the reason in *why. */
bool port_check_serve(struct buf *why);

#endif
