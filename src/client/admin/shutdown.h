#ifndef KITH_ADMIN_SHUTDOWN_H
#define KITH_ADMIN_SHUTDOWN_H
/*
 * Waits for services and daemons to stop, and warns of data that becomes unavailable when a host leaves. Progress and
 * errors go to stderr. Functions that return an int return an exit status. Deadlines use clock_now_us(), and waiting
 * resets conn->mem.
 */
#include "client/connection/connection.h"

/* After a cluster has stopped, no host is left to query, so the addresses of its daemons are listed beforehand. */
struct shutdown_daemons { /* zeroed at first; the caller deinits `mem` */
    struct bytes *addresses;
    uint32_t count;
    struct arena mem;
};

int shutdown_list_daemons(struct shutdown_daemons *ret, struct connection *conn);

/* Waits until no live host has a process of a service, or the connected daemon has exited. */
int shutdown_await_services(struct connection *conn, kith_time deadline_us);
/* Waits until the connected daemon has exited. */
int shutdown_await_daemon(struct connection *conn, kith_time deadline_us);
/* Waits until the connected daemon has exited and none of `daemons` accepts connections. An unreachable daemon
 * counts as stopped. */
int shutdown_await_daemons(struct connection *conn, const struct shutdown_daemons *daemons,
                           kith_time deadline_us);

/* Prints the volumes and slots that would wait for a host, which is a name or an id. Returns their number. */
uint32_t shutdown_warn_of_data(struct connection *conn, const char *host);

#endif
