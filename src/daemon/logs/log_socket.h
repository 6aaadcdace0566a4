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

#define LOG_SOCKET_TIMEOUT                                                                         \
    (10 * KITH_SEC) /* to connect; also until a receiver that reads nothing is failing */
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

/* Connects if necessary, and returns when the receiver's kernel has all messages. It waits without limit for a
 * receiver that is slow. False: the connection has failed and is closed, or the task is to stop. */
bool log_socket_send(struct log_socket *s, const struct log_messages *messages);

/* False: the connection has ended, and is closed now. */
bool log_socket_intact(struct log_socket *s);
/* The same while nothing is under way. It is no failure, since load balancers end idle connections. */
void log_socket_refresh(struct log_socket *s);

#endif
