#ifndef KITH_CMD_KITH_ASK_H
#define KITH_CMD_KITH_ASK_H
/*
 * Configures k->conn from the command line, and provides shorthands for requests through
 * client/connection/connection.h.
 *
 * The first of these selects the daemon: -a, --context, $KITH_ADDR, $KITH_CONTEXT, the current context, the local
 * socket. An explicitly named context also supplies the keys for -a and $KITH_ADDR. The current context does not.
 */
#include "cmd/kith/kith.h"

/* Sets k->conn and loads k->context, before the command runs. Returns an exit status. */
int ask_configure(struct kith *k);

/* --context, else $KITH_CONTEXT, else NULL. */
const char *ask_named_context(const struct kith *k);

/* For a service of an add-on: selects the daemon that started it, unless -a is given. Returns &k->conn. */
struct connection *ask_own_daemon(struct kith *k);

/* Suggests similar names after a name on the command line was not found. */
void ask_suggest(struct kith *k);

/* Parses --ack and --wait converged. Returns an exit status. */
int ask_ack(const struct kith *k, struct ack *ret);

/* Reports a usage error if `--wait converged` was given. For commands that cannot wait until all hosts have their
 * change. */
int wait_refuse_converged(const struct kith *k);

/* Makes a request, and prints the response. */
int ask_and_show(struct kith *k, enum wire_kind kind, const void *request, enum wire_kind expected,
                 enum view_shape shape);

static inline const void *ask(struct kith *k, enum wire_kind kind, const void *request,
                              enum wire_kind expected, int *ret_status)
{
    return connection_request(&k->conn, kind, request, expected, ret_status);
}

static inline const void *ask_long(struct kith *k, enum wire_kind kind, const void *request,
                                   enum wire_kind expected, int response_ms, int *ret_status)
{
    return connection_request_long(&k->conn, kind, request, expected, response_ms, ret_status);
}

static inline struct ask ask_once(struct kith *k, enum wire_kind kind, const void *request,
                                  int timeout_ms)
{
    return connection_try(&k->conn, kind, request, timeout_ms);
}

static inline int ask_timeout_ms(const struct kith *k, int default_ms)
{
    return connection_timeout_ms(&k->conn, default_ms);
}

static inline void ask_hang_up(struct kith *k)
{
    connection_close(&k->conn);
}

#endif
