#ifndef KITH_DAEMON_LOGS_LOG_SOCKET_H
#define KITH_DAEMON_LOGS_LOG_SOCKET_H
/*
 * The connection of a task to syslog or journald. Every wait ends when the task is to stop. Failures are recorded in
 * the state of the task's sink.
 *
 * Neither protocol has acknowledgements. The best evidence that messages have arrived is that the connection is still
 * intact a little later.
 */
#include "core/wire/telemetry_rules.h"
#include "daemon/logs/log_encoding.h"
#include "daemon/telemetry/task.h"

/* The connect timeout. A receiver that reads nothing for this long is also reported as failing. */
#define LOG_SOCKET_TIMEOUT (10 * KITH_SEC)
#define LOG_SOCKET_JOURNAL "/run/systemd/journal/socket"

struct log_socket {
    struct telemetry_task *task;
    struct syslog_address address;
    enum log_framing framing;
    int fd; /* -1: not connected */
    bool is_stream;
};

void log_socket_init(struct log_socket *s, struct telemetry_task *task);
void log_socket_close(struct log_socket *s);

/* Connects if necessary, and returns when the receiver's kernel has all messages. Waits without limit for a slow
 * receiver. Returns false if the connection has failed and was closed, or if the task must stop. */
bool log_socket_send(struct log_socket *s, const struct log_messages *messages);

/* Returns false, and closes the socket, if the connection was lost. */
bool log_socket_check(struct log_socket *s);
/* The same check for an idle connection. Reports no failure, since load balancers close idle connections. */
void log_socket_check_idle(struct log_socket *s);

#endif
