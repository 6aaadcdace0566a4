#ifndef KITH_ADMIN_DASHBOARD_SESSION_H
#define KITH_ADMIN_DASHBOARD_SESSION_H
/*
 * `kith dashboard`: reaches a host's HTTP port, creates a token, signs the browser in with a ticket for it
 * (api/ui/tickets.h), and revokes the token at the end. A user who is logged in with a token keeps that one, because
 * creating tokens needs `grant`. Without ssh, the cluster's own connection carries the browser's.
 */
#include "client/connection/connection.h"

struct dashboard_options {
    const char *url; /* of a host that the browser reaches directly; NULL: use the ports */
    uint16_t local_port, remote_port;
    struct bytes person; /* names the token if the connection has no named key; may be empty */
};

/* Runs until SIGINT, SIGTERM or SIGHUP, or until the tunnel or the token ends. Returns an exit status. */
int dashboard_session_run(struct connection *conn, const struct dashboard_options *options);

#endif
