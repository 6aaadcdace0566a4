/*
 * `kith messages watch`: executes a server of the message bus, after forking a watchdog that closes its dead
 * connections.
 *
 * nats-server 2.9 does not ping a peer while it has data to send to it. So it keeps routing requests to a server or
 * worker on a dead host until TCP gives up after 15 minutes, and to a hung server forever. No setting changes that.
 * Removing a route from its configuration does not help either: a reload may keep that route's subscriptions
 * permanently.
 *
 * The watchdog therefore duplicates the server's sockets (pidfd_getfd), and sets TCP timeouts on them. When the server
 * itself hangs, the watchdog shuts the sockets down, so that clients and the other servers continue without it. The
 * server is not killed: it reconnects when it resumes.
 *
 * A second process samples the server's metrics (bus_meter.h), so that this never delays the watchdog.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/nats/nats_socket.h"
#include "addons/bus/server/bus_meter.h"
#include "core/control/bus/bus_service.h"
#include "lib/base/default_ports.h"
#include "lib/os/spawn.h"

#include <dirent.h>
#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define STEP_MS 1000
/* Steps without a response after which the server counts as hung. They are counted, not timed, so that a pause of
 * the whole host is one step. */
#define HANG_STEPS 4
#define SCAN_STEPS 4 /* Steps between scans of the sockets. */

struct server {
    pid_t pid;
    int pidfd;
    char host[256];
    const char *port; /* The HTTP monitoring port. */
};

/* Returns the local port, or 0 if this is not an IP socket. */
static unsigned port_of(int fd)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } at = {0};
    socklen_t size = sizeof(at);

    if (getsockname(fd, &at.any, &size))
        return 0;
    if (at.any.sa_family == AF_INET6)
        return ntohs(at.v6.sin6_port);
    return at.any.sa_family == AF_INET ? ntohs(at.v4.sin_port) : 0;
}

/* Accepted connections inherit a listener's options. MQTT and WebSocket clients may be far away, and keep the
 * kernel's default timeouts. */
static void set_timeouts(int fd, unsigned port)
{
    if (port != PORT_BUS_MQTT && port != PORT_BUS_WEBSOCKET)
        nats_socket_set_options(fd, NATS_SILENT_S);
}

static void shut_down_connection(int fd, unsigned port)
{
    int listens = 1;
    socklen_t size = sizeof(listens);

    (void)port;
    if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) == 0 && !listens)
        shutdown(fd, SHUT_RDWR);
}

/* Calls `act` for each IP socket of the server. Returns 0 or an errno value. */
static int for_each_socket(const struct server *s, void (*act)(int fd, unsigned port))
{
    char path[48];
    int error = 0;

    snprintf(path, sizeof(path), "/proc/%d/fd", (int)s->pid);
    DIR *all = opendir(path);

    if (!all)
        return errno;
    for (const struct dirent *e; !error && (e = readdir(all)) != NULL;) {
        char target[8];

        if (readlinkat(dirfd(all), e->d_name, target, sizeof(target)) != sizeof(target) ||
            memcmp(target, "socket:[", sizeof(target)) != 0)
            continue;
        int fd = pidfd_getfd(s->pidfd, (int)strtol(e->d_name, NULL, 10), 0);

        if (fd < 0) {
            error = errno == EBADF ? 0 : errno; /* EBADF: closed meanwhile. */
            continue;
        }
        unsigned port = port_of(fd);

        if (port)
            act(fd, port);
        close(fd);
    }
    closedir(all);
    return error;
}

/* The root page needs no lock and no disk. A server that does not listen is starting or exiting, not hung. */
static bool is_hung(const struct server *s)
{
    static const char request[] = "HEAD / HTTP/1.0\r\n\r\n";
    struct pollfd p = {.events = POLLIN};
    bool hung = !nats_socket_connect(&p.fd, s->host, s->port, STEP_MS) &&
                send(p.fd, request, sizeof(request) - 1, MSG_NOSIGNAL) > 0;

    for (int step = 0; hung && step < HANG_STEPS; step++)
        hung = poll(&p, 1, STEP_MS) == 0;
    if (p.fd >= 0)
        close(p.fd);
    return hung;
}

static bool has_ended(const struct server *s, int within_ms)
{
    return poll(&(struct pollfd){.fd = s->pidfd, .events = POLLIN}, 1, within_ms) > 0;
}

static void warn_no_watchdog(int error)
{
    kith_progress(
        "kith: cannot watch the server's connections (%s): a connection to an unresponsive "
        "host stays open until TCP times out",
        strerror(error));
}

static void run_watchdog(const struct server *s)
{
    bool was_hung = false;
    int error = 0;

    for (unsigned step = 0; !error && !has_ended(s, STEP_MS); step++) {
        bool hung = is_hung(s);

        if (hung && !was_hung)
            kith_progress(
                "kith: the server hangs: its connections are closed, so that clients and the "
                "other servers continue without it");
        if (hung || step % SCAN_STEPS == 0)
            error = for_each_socket(s, hung ? shut_down_connection : set_timeouts);
        was_hung = hung;
    }
    if (error && !has_ended(s, STEP_MS))
        warn_no_watchdog(error);
}

static void run_meter(const struct server *s)
{
    bus_meter_run(s->host, s->port, s->pidfd);
}

/* The server does not depend on its helpers. */
static pid_t fork_helper(const struct server *s, void (*work)(const struct server *s))
{
    pid_t child = s->pidfd < 0 ? -1 : spawn_fork(/* death_signal= */ 0);

    if (child == 0) {
        signal(SIGHUP, SIG_IGN); /* These signals are meant for the server. */
        signal(SIGTERM, SIG_IGN);
        work(s);
        _exit(0);
    }
    return child;
}

static void fork_watchdog(struct server *s)
{
    s->pid = getpid();
    s->pidfd = pidfd_open(s->pid, 0);
    pid_t watcher = fork_helper(s, run_watchdog);

    if (watcher < 0)
        warn_no_watchdog(errno);
    else
        /* Yama may otherwise allow pidfd_getfd() only to ancestors. */
        prctl(PR_SET_PTRACER, watcher);
}

int bus_watch(const char *address, char *const *argv)
{
    struct server s;

    if (!nats_socket_parse_address(bytes_str(address), s.host, sizeof(s.host), &s.port))
        return kith_usage_error("%s is not ADDR:PORT", address);
    fork_watchdog(&s);
    if (fork_helper(&s, run_meter) < 0)
        kith_progress(
            "kith: cannot monitor the server: this host has no metrics for queues and streams");
    signal(SIGPIPE, SIG_DFL);
    execvp(argv[0], argv);
    if (errno == ENOENT && strcmp(argv[0], "nats-server") == 0)
        return kith_failed(
            "cannot run nats-server: /usr/share/kith/get-nats-server installs it on this host");
    return kith_failed("cannot run %s: %s", argv[0], strerror(errno));
}
