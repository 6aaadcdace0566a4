#ifndef KITH_REMOTE_PORT_CHECK_H
#define KITH_REMOTE_PORT_CHECK_H
/*
 * Checks the ports between all pairs of hosts, in both directions. Each host runs `kith remote ports`. On a new host,
 * that command listens in place of the daemon. UDP is received on a raw socket, behind the firewall, because WireGuard
 * may hold the port and never responds to unknown peers.
 *
 * The protocol is line-based: the request is JSON; the host prints a marker when it listens; an empty line starts the
 * check; the result is JSON. The host keeps listening and sending until its input closes.
 */
#include "client/remote/ssh.h"

#define PORT_CHECK_COMMAND   "kith remote ports"
#define PORT_CHECK_HOSTS_MAX 64

struct port_check_host {
    const char *name, *address;
    uint16_t client_port;       /* of a member's daemon; 0: a new host */
    struct ssh_session session; /* runs PORT_CHECK_COMMAND as root */
};

/* Finishes the sessions. Appends one line for each problem. */
void port_check_run(struct port_check_host *hosts, uint32_t n, struct buf *problems);

/* The host's side, on standard input and output. Returns false with the reason in *why. */
bool port_check_serve(struct buf *why);

#endif
