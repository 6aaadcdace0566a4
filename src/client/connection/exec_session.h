#ifndef KITH_CONNECTION_EXEC_SESSION_H
#define KITH_CONNECTION_EXEC_SESSION_H
/*
 * Runs a program where an instance runs, or connects to one of its ports, and relays input and output through the
 * daemon (core/control/requests/exec.c).
 *
 * `instance` is an id, SERVICE or SERVICE/SLOT. Requests are repeated for 20 s if the host does not respond, and
 * offsets keep input and output from being duplicated. Functions return the program's exit status, or 128 plus the
 * signal that ended it or interrupted this process. They return KITH_FAILED or KITH_USAGE after reporting an error.
 * They reset conn->mem, and use SIGALRM to keep the session open while the reader of the output pauses.
 */
#include "client/connection/connection.h"

enum exec_terminal {
    EXEC_TERMINAL_AUTO,   /* if standard input and output are terminals */
    EXEC_TERMINAL_ALWAYS, /* standard input must be a terminal */
    EXEC_TERMINAL_NEVER,
};

/* For a service with several instances, returns SERVICE/SLOT of the first healthy one, or else of the first with a
 * process, in `mem`. Otherwise returns `instance`. */
const char *exec_choose_replica(struct connection *conn, const char *instance, struct arena *mem);

/* Uses this process's standard input and output. A terminal is put into raw mode for the session. Handles SIGINT and
 * SIGTERM. */
int exec_interactive(struct connection *conn, const char *instance,
                     const struct exec_command *command, enum exec_terminal terminal);

/* Uses the given descriptors, without a terminal. `argv` ends with NULL. If `in_fd` is -1, there is no input. */
int exec_piped(struct connection *conn, const char *instance, const char *const argv[], int in_fd,
               int out_fd);

/* Returns KITH_DONE to continue waiting for the container, or the status for exec_attach() to return. */
typedef int exec_wait_fn(void *arg);

/* Attaches standard input and output, or the terminal, to a container that waits for them, until it exits. */
int exec_attach(struct connection *conn, const char *instance, enum exec_terminal terminal,
                exec_wait_fn *waiting, void *arg);

/* Connects standard input and output to a TCP port of the instance or, if that is NULL, to the host's HTTP server.
 * It handles SIGINT and SIGTERM. */
int exec_connect(struct connection *conn, const char *instance, uint16_t port);

/* Tries whether the host connects to its HTTP server, and reports it if not. */
int exec_check_http(struct connection *conn);

#endif
