#ifndef KITH_DAEMON_SYSTEMD_H
#define KITH_DAEMON_SYSTEMD_H
/* The daemon's interface to systemd. */
#include "lib/base/time.h"

#include <sys/types.h>

/* ---- notifications ---- */

/*
 * Reports the daemon's state to systemd in a unit of Type=notify (sd_notify(3)): that it is ready, that it is stopping,
 * and, for the watchdog, that its thread is still running. Outside such a unit nothing is sent.
 */

struct notify {
    int fd;                     /* socket to systemd, or -1 */
    kith_time ping_interval_us; /* interval of watchdog pings; 0 without a watchdog */
    kith_time next_ping_us;
    bool stopping;
};

/* Reads NOTIFY_SOCKET and the watchdog settings from the environment. */
void notify_open(struct notify *n);
void notify_close(struct notify *n);

void notify_ready(const struct notify *n);
/* From now on notify_keepalive() extends systemd's stop timeout, because grace periods may be longer. */
void notify_stopping(struct notify *n);
/* Called at least twice a second by the thread that is watched. */
void notify_keepalive(struct notify *n, kith_time now_us);

/* ---- shutdown of the host ---- */

/*
 * Detects whether a SIGTERM is part of a reboot or shutdown of the whole system, or stops only this daemon. It runs
 * `systemctl is-system-running`, and checks the run level on hosts without systemd. A host is busy while it shuts down,
 * so the query can take seconds. The caller polls it, and keeps responding to other hosts meanwhile.
 */

#define SHUTDOWN_QUERY_TIMEOUT_US (60 * KITH_SEC)
#define SHUTDOWN_QUERY_POLL_US    (10 * KITH_MS)

enum shutdown_scope {
    SHUTDOWN_UNKNOWN, /* there is no new result */
    SHUTDOWN_DAEMON,  /* also if systemctl fails or times out */
    SHUTDOWN_SYSTEM,
};

/* A zeroed query is idle. */
struct shutdown_query {
    pid_t pid; /* of systemctl, or 0 */
    int output_fd;
    kith_time expires_us;
};

/* Returns "systemctl", or NULL on a host without systemd. */
const char *shutdown_query_program(void);

/* Starts `PROGRAM is-system-running` unless it is running. Returns the result if it is known at once, as it is without
 * a program. */
enum shutdown_scope shutdown_query_start(struct shutdown_query *q, const char *program,
                                         kith_time now_us);
/* Returns the result once, and the query is then idle. */
enum shutdown_scope shutdown_query_poll(struct shutdown_query *q, kith_time now_us);
/* The time of the next poll, or KITH_NEVER if the query is idle. */
kith_time shutdown_query_deadline(const struct shutdown_query *q, kith_time now_us);
void shutdown_query_cancel(struct shutdown_query *q);

#endif
