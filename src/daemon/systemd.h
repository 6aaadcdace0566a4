#ifndef KITH_DAEMON_SYSTEMD_H
#define KITH_DAEMON_SYSTEMD_H
/* The daemon's interface to systemd. */
#include "lib/base/time.h"

#include <stdbool.h>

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
 * `systemctl is-system-running`, and checks the run level on hosts without systemd.
 */

#define SYSTEM_DOWN_TIMEOUT (10 * KITH_SEC) /* a host is busy while it shuts down */

bool system_is_going_down(void);

/* Whether `PROGRAM is-system-running` prints "stopping". The program is searched for in PATH. */
bool system_reports_stopping(const char *program);

#endif
