#include "daemon/systemd.h"

#include "lib/os/log.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utmpx.h>

/* ---- notifications ---- */

/* Returns half of the watchdog timeout, the ping interval that systemd recommends, or 0 if this process has no
 * watchdog. */
static kith_time watchdog_us(void)
{
    const char *time = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");

    if (!time || (pid && strtol(pid, NULL, 10) != getpid()))
        return 0;
    return strtoll(time, NULL, 10) / 2;
}

static int connect_to(const char *path)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t len = strlen(path);

    if (len < 2 || len >= sizeof(to.sun_path))
        return -1;
    memcpy(to.sun_path, path, len);
    if (path[0] == '@') /* abstract socket */
        to.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd >= 0 && connect(fd, (struct sockaddr *)&to,
                           (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) == 0)
        return fd;
    log_line(LOG_WARN_, "systemd's socket %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return -1;
}

void notify_open(struct notify *n)
{
    const char *path = getenv("NOTIFY_SOCKET");

    *n = (struct notify){.fd = path ? connect_to(path) : -1,
                         .ping_interval_us = path ? watchdog_us() : 0};
}

void notify_close(struct notify *n)
{
    if (n->fd >= 0)
        close(n->fd);
    n->fd = -1;
}

/* Never blocks, so that a stalled systemd cannot stall the daemon. */
static void send_state(const struct notify *n, const char *state)
{
    if (n->fd >= 0)
        (void)!send(n->fd, state, strlen(state), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void notify_ready(const struct notify *n)
{
    send_state(n, "READY=1");
}

void notify_stopping(struct notify *n)
{
    n->stopping = true;
    send_state(n, "STOPPING=1");
}

void notify_keepalive(struct notify *n, kith_time now_us)
{
    if (n->stopping)
        send_state(n, "EXTEND_TIMEOUT_USEC=60000000");
    if (n->ping_interval_us <= 0 || now_us < n->next_ping_us)
        return;
    send_state(n, "WATCHDOG=1");
    n->next_ping_us = now_us + n->ping_interval_us;
}

/* ---- shutdown of the host ---- */

#define BOOTED_BY_SYSTEMD "/run/systemd/system" /* sd_booted(3) */

/* Whether init(8) has recorded run level 0 or 6. */
static bool is_shutdown_runlevel(void)
{
    struct utmpx query = {.ut_type = RUN_LVL};
    setutxent();
    const struct utmpx *found = getutxid(&query);
    int level = found != NULL ? found->ut_pid % 256 : 0;
    endutxent();
    return level == '0' || level == '6';
}

const char *shutdown_query_program(void)
{
    return access(BOOTED_BY_SYSTEMD, F_OK) == 0 ? "systemctl" : NULL;
}

static enum shutdown_scope report_query_failure(int error)
{
    log_line(LOG_WARN_, "cannot query systemd, assuming that the system stays up: %s",
             strerror(error));
    return SHUTDOWN_DAEMON;
}

enum shutdown_scope shutdown_query_start(struct shutdown_query *q, const char *program,
                                         kith_time now_us)
{
    if (q->pid != 0)
        return SHUTDOWN_UNKNOWN;
    if (program == NULL)
        return is_shutdown_runlevel() ? SHUTDOWN_SYSTEM : SHUTDOWN_DAEMON;
    int fd = spawn_create_memfd(bytes_str(""));
    if (fd < 0)
        return report_query_failure(errno);
    struct spawn_plan plan = {.argv = (const char *const[]){program, "is-system-running", NULL},
                              .fds = {SPAWN_NULL, fd, SPAWN_NULL},
                              .fds_n = 3,
                              .sets_mask = true};
    pid_t pid;
    int error = spawn_start(&pid, &plan);
    if (error != 0) {
        close(fd);
        return report_query_failure(error);
    }
    *q = (struct shutdown_query){
        .pid = pid, .output_fd = fd, .expires_us = now_us + SHUTDOWN_QUERY_TIMEOUT_US};
    return SHUTDOWN_UNKNOWN;
}

enum shutdown_scope shutdown_query_poll(struct shutdown_query *q, kith_time now_us)
{
    if (q->pid == 0)
        return SHUTDOWN_UNKNOWN;
    if (waitpid(q->pid, NULL, WNOHANG) == 0) {
        if (now_us < q->expires_us)
            return SHUTDOWN_UNKNOWN;
        shutdown_query_cancel(q);
        return report_query_failure(ETIMEDOUT);
    }
    char state[16] = "";
    (void)!pread(q->output_fd, state, sizeof state - 1, 0);
    close(q->output_fd);
    q->pid = 0;
    return strcmp(state, "stopping\n") == 0 ? SHUTDOWN_SYSTEM : SHUTDOWN_DAEMON;
}

kith_time shutdown_query_deadline(const struct shutdown_query *q, kith_time now_us)
{
    return q->pid != 0 ? now_us + SHUTDOWN_QUERY_POLL_US : KITH_NEVER;
}

void shutdown_query_cancel(struct shutdown_query *q)
{
    if (q->pid == 0)
        return;
    kill(q->pid, SIGKILL);
    (void)spawn_wait(q->pid);
    close(q->output_fd);
    q->pid = 0;
}
