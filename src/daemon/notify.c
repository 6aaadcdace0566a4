#include "daemon/notify.h"

#include "os/log.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* The watchdog's time, if it is meant for this process. systemd asks for a sign after half of it. */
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
    if (path[0] == '@') /* an abstract one */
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

    *n = (struct notify){.fd = path ? connect_to(path) : -1, .every_us = path ? watchdog_us() : 0};
}

void notify_close(struct notify *n)
{
    if (n->fd >= 0)
        close(n->fd);
    n->fd = -1;
}

/* Never waits: a daemon does not stand still because its supervisor does. */
static void tell(const struct notify *n, const char *state)
{
    if (n->fd >= 0)
        (void)!send(n->fd, state, strlen(state), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void notify_ready(const struct notify *n)
{
    tell(n, "READY=1");
}

void notify_ends(struct notify *n)
{
    n->stopping = true;
    tell(n, "STOPPING=1");
}

void notify_turns(struct notify *n, kith_time now_us)
{
    if (n->stopping)
        tell(n, "EXTEND_TIMEOUT_USEC=60000000");
    if (n->every_us <= 0 || now_us < n->next_us)
        return;
    tell(n, "WATCHDOG=1");
    n->next_us = now_us + n->every_us;
}
