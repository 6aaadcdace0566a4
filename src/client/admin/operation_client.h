#ifndef KITH_ADMIN_OPERATION_CLIENT_H
#define KITH_ADMIN_OPERATION_CLIENT_H
/*
 * Starts operations (core/control/operations/operation.h), and prints their logs until they end. A daemon of release
 * 0.4.0 or earlier runs none, so the same procedure then runs in this process.
 *
 * Functions that return an exit status have reported any error on stderr. They preserve conn->mem.
 */
#include "client/connection/connection.h"
#include "core/control/operations/operation.h"

#include <signal.h>

struct operation_client {
    /* The caller sets these, and zeroes the rest. */
    struct connection *conn;
    int (*print)(void *user, struct bytes result); /* returns an exit status; NULL: to stderr */
    void *user;
    /* A nonzero value cancels the operation. Without this flag, the connection's timeout limits the wait for each
     * line of the log, and the operation continues. */
    const volatile sig_atomic_t *interrupted;
    bool detach; /* only start it, and print its id */
    /* It takes hosts down, possibly the connected one. Only the operation's own timeouts end the wait. */
    bool outlasts_hosts;

    uint32_t lines_seen;
    uint64_t wait_hash;     /* of the last reason to wait that was printed */
    kith_time last_line_us; /* when the log last grew */
    int print_status;
};

/* The connection's timeout, for `timeout_ms` of a request. */
uint32_t operation_client_timeout_ms(const struct operation_client *c);
/* False only if the daemon is known to be too old. */
bool operation_client_is_supported(const struct operation_client *c);

/* Sends a request whose response is an `operation_list`, and follows that operation. It may be an earlier one with
 * the same task, instead of one with the request's `id`. */
int operation_client_start(struct operation_client *c, enum wire_kind kind, const void *request,
                           const struct ulid *id);
int operation_client_follow(struct operation_client *c, const struct ulid *id);

/* ---- in this process ---- */

/* An operation whose requests go through the connection. */
struct operation operation_client_draft(struct operation_client *c, struct arena *mem);
/* Prints the error of a draft, or else its log. */
int operation_client_report_plan(struct operation_client *c, const struct operation *op);
/* Runs a draft to its end. */
int operation_client_run(struct operation_client *c, struct operation *op,
                         const struct operation_procedure *procedure);

#endif
