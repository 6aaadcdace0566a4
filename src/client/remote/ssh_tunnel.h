#ifndef KITH_REMOTE_SSH_TUNNEL_H
#define KITH_REMOTE_SSH_TUNNEL_H
/*
 * One connection to the socket of a remote daemon, over the standard input and output of `kith remote dial`. It needs
 * neither a TCP port nor forwarding in sshd.
 *
 * ZeroMQ connects only to addresses, so a child process relays between an abstract socket and ssh. It accepts only the
 * process that opened the tunnel.
 */
#include "client/remote/ssh.h"

struct ssh_tunnel {
    char uri[32]; /* accepts one connection */
    struct ssh_session session;
    pid_t relay;
};

/* Returns NULL on failure, with the cause and the remedy in *why. */
struct ssh_tunnel *ssh_tunnel_open(struct ssh_target *target, struct buf *why);
void ssh_tunnel_close(struct ssh_tunnel *t);

/* The remote end: relays until either side closes. 0, or the errno of connecting to the socket. */
int ssh_tunnel_serve(const char *socket_path);

#endif
