#include "daemon/logs/log_socket.h"

#include "lib/base/url.h"
#include "lib/os/clock.h"
#include "lib/os/resolve.h"
#include "lib/os/tcp.h"

#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/un.h>
#include <unistd.h>

#define ACK_POLL_US (5 * KITH_MS) /* grows with the time waited */

void log_socket_init(struct log_socket *s, struct telemetry_task *task)
{
    *s = (struct log_socket){.task = task,
                             .address = {SYSLOG_UNIX, bytes_str(LOG_SOCKET_JOURNAL), 0},
                             .framing = LOG_FRAMING_JOURNAL,
                             .fd = -1};
    if (task->sink == TELEMETRY_SINK_JOURNALD)
        return;
    if (!telemetry_rules_parse_syslog(&s->address, task->config->settings.syslog))
        /* An address format of a later release; connecting will fail. */
        s->address = (struct syslog_address){0};
    s->framing = s->address.transport == SYSLOG_TCP   ? LOG_FRAMING_TCP
                 : s->address.transport == SYSLOG_UDP ? LOG_FRAMING_UDP
                                                      : LOG_FRAMING_LOCAL;
}

void log_socket_close(struct log_socket *s)
{
    if (s->fd >= 0)
        close(s->fd);
    s->fd = -1;
}

static void report_failure(const struct log_socket *s, const char *cause)
{
    struct buf why = {0};

    hostport_print(&why, s->address.host, s->address.port);
    buf_printf(&why, ": %s", cause);
    telemetry_on_failure(s->task, buf_cstr(&why));
    buf_deinit(&why);
}

static bool fail_and_close(struct log_socket *s, const char *cause)
{
    report_failure(s, cause);
    log_socket_close(s);
    return false;
}

/* 0, ETIMEDOUT or ECANCELED. */
static int await_writable(const struct log_socket *s)
{
    struct pollfd fds[] = {{.fd = s->task->stop_fd, .events = POLLIN},
                           {.fd = s->fd, .events = POLLOUT}};

    if (poll(fds, 2, LOG_SOCKET_TIMEOUT / KITH_MS) == 0)
        return ETIMEDOUT;
    return fds[0].revents ? ECANCELED : 0;
}

/* ---- connecting ---- */

/* 0, or an errno. */
static int connect_to(struct log_socket *s, const void *address, socklen_t len, int type)
{
    const struct sockaddr *to = address;

    s->is_stream = type == SOCK_STREAM;
    s->fd = socket(to->sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = s->fd < 0 || connect(s->fd, to, len) < 0 ? errno : 0;

    if (error == EINPROGRESS && (error = await_writable(s)) == 0)
        error = tcp_connect_result(s->fd);
    if (error)
        log_socket_close(s);
    return error;
}

static bool connect_local(struct log_socket *s)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    struct bytes path = s->address.host;

    if (!path.len || path.len >= sizeof(to.sun_path))
        return fail_and_close(s, "this release does not support the address");
    memcpy(to.sun_path, path.data, path.len);
    int error = connect_to(s, &to, sizeof(to), SOCK_DGRAM);

    if (error == EPROTOTYPE && s->framing == LOG_FRAMING_LOCAL)
        error = connect_to(s, &to, sizeof(to), SOCK_STREAM);
    return !error || fail_and_close(s, strerror(error));
}

static bool connect_remote(struct log_socket *s)
{
    struct resolved found = resolve_host(s->address.host, s->address.port, s->task->stop_fd);
    int error = 0;

    for (size_t i = 0; i < found.count && s->fd < 0 && error != ECANCELED; i++)
        error = connect_to(s, &found.addresses[i], sizeof(found.addresses[i]),
                           s->address.transport == SYSLOG_TCP ? SOCK_STREAM : SOCK_DGRAM);
    return s->fd >= 0 || fail_and_close(s, found.count ? strerror(error) : found.error);
}

/* ---- sending ---- */

static const char *connection_error(const struct log_socket *s)
{
    struct pollfd p = {.fd = s->fd, .events = POLLIN};

    /* A local datagram socket reports its peer's exit only to a send. */
    if (poll(&p, 1, 0) <= 0)
        return NULL;
    int error = tcp_connect_result(s->fd);

    if (error)
        return strerror(error);
    return recv(s->fd, &(char){0}, 1, 0) > 0
               ? "the receiver responds, so it is no syslog server: check the port"
               : "the receiver closed the connection";
}

bool log_socket_check(struct log_socket *s)
{
    const char *error = s->fd < 0 ? NULL : connection_error(s);

    return s->fd >= 0 && (!error || fail_and_close(s, error));
}

void log_socket_check_idle(struct log_socket *s)
{
    if (s->fd >= 0 && connection_error(s))
        log_socket_close(s);
}

static bool send_bytes(struct log_socket *s, struct bytes data)
{
    while (data.len > 0) {
        ssize_t sent = send(s->fd, data.data, data.len, MSG_NOSIGNAL);

        if (sent >= 0) {
            data = bytes_of(data.data + sent, data.len - (size_t)sent);
            continue;
        }
        if (errno != EAGAIN)
            return fail_and_close(s, strerror(errno));
        int error = await_writable(s);

        if (error == ECANCELED)
            return false;
        if (error)
            report_failure(s, "the receiver does not read");
    }
    return true;
}

static bool await_acknowledgement(struct log_socket *s)
{
    kith_time began_us = clock_now_us();
    int unacknowledged;

    while (log_socket_check(s)) {
        kith_time waited_us = clock_now_us() - began_us;

        if (ioctl(s->fd, SIOCOUTQ, &unacknowledged) < 0 || unacknowledged == 0)
            return true;
        if (waited_us > LOG_SOCKET_TIMEOUT)
            report_failure(s, "the receiver does not read, or is unreachable");
        if (!telemetry_sleep(s->task, kith_time_min(ACK_POLL_US + waited_us / 4, KITH_SEC)))
            break;
    }
    return false;
}

bool log_socket_send(struct log_socket *s, const struct log_messages *messages)
{
    const size_t *ends = (const void *)messages->ends.data;
    size_t begin = 0;

    if (s->fd < 0 && !(s->address.transport == SYSLOG_UNIX ? connect_local(s) : connect_remote(s)))
        return false;
    if (s->is_stream)
        return send_bytes(s, buf_bytes(&messages->data)) && await_acknowledgement(s);
    for (size_t i = 0; i < messages->ends.len / sizeof(*ends); begin = ends[i++]) {
        if (!send_bytes(s, bytes_of(messages->data.data + begin, ends[i] - begin)))
            return false;
    }
    return true;
}
