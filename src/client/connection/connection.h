#ifndef KITH_CONNECTION_CONNECTION_H
#define KITH_CONNECTION_CONNECTION_H
/*
 * The connection of a command, or of an add-on's service, to a daemon.
 *
 * The first request opens it, to the address in the options, else to the first host of the context that responds,
 * else to the local socket. An ssh:// address is reached through a tunnel. Keys and tokens come from
 * client/connection/operator_dir.h.
 *
 * There are two kinds of request. connection_try() and connection_query() make one attempt and print nothing.
 * connection_request() retries while the daemon is busy, which is safe because changes carry an id, and reports a
 * failure on stderr (formats/view/diagnostics.h).
 */
#include "client/remote/contexts.h"
#include "core/wire/gen/access.h"
#include "core/wire/wire.h"
#include "formats/view/diagnostics.h"
#include "kith/client.h"
#include "lib/base/arena.h"
#include "lib/base/traceparent.h"
#include "lib/os/clock.h"

#define CONN_TIMEOUT_MS 5000 /* the default timeout of a request */

struct ssh_target;
struct ssh_tunnel;

/* Strings are borrowed, and may be NULL. Changes take effect when the connection is next opened. */
struct connection_options {
    const char *address;   /* overrides the hosts of the context; empty: the local socket */
    const char *directory; /* the operator's directory */
    const char *key_file;  /* replaces the operator's key, and any token except `token` */
    const char *token;     /* replaces $KITH_TOKEN and the stored login */
    char user[BEARER_REQUEST_USER_MAX + 1]; /* the author of requests through ssh */
    bool insecure;                          /* use no key */
    bool has_timeout;                       /* timeout_ms replaces the default of every request */
    int timeout_ms;
};

/* The caller sets the first group of members, zeroes the rest, and calls connection_deinit() at the end. */
struct connection {
    struct connection_options options;
    struct kith_context *context; /* never NULL; its name is NULL if there is none */
    struct arena *mem;            /* receives the responses; a loop resets it between requests */
    /* Optional. Reports a "not found" response in place of connection_request(), and returns the exit status. */
    int (*report_not_found)(void *user, const struct failed *refusal);
    void *user;
    /* Optional. A refusal that starts with one of the keys is reported at its value: FILE:LINE:COLUMN. */
    const struct pair *positions;
    uint32_t positions_n;

    /* NULL before the first request. After a failure, it holds the error message. */
    struct kith_client *client;
    bool change_accepted;        /* a host has accepted a change */
    bool is_broken;              /* the next request connects again */
    struct ssh_tunnel *tunnel;   /* carries the client, for an ssh:// address */
    struct ssh_target *ssh_host; /* of the latest attempt, if that used ssh; in ssh_mem */
    struct arena ssh_mem;
};

/* The outcome of one attempt. */
struct conn_result {
    enum kith_client_result result; /* KITH_CLIENT_OK: there is a response */
    enum wire_kind kind;            /* of the response; WIRE_FAILED is a refusal */
    const void *response;           /* the decoded response, in `mem` */
};

/* ---- opening and closing ---- */

/* Stores the addresses to try, in order, and returns their number, which is at least 1. `ret` must hold
 * CONTEXTS_HOSTS_MAX entries. */
uint32_t connection_addresses(const struct connection *conn, const char **ret);

/* Connects to one of connection_addresses(), unless the connection is open. */
enum kith_client_result connection_open(struct connection *conn, int timeout_ms);

/* Connects a closed connection to this address. `any_version` accepts a daemon with another protocol version. */
enum kith_client_result connection_open_address(struct connection *conn, const char *address,
                                                int timeout_ms, bool any_version);

/* Whether a lost connection must be opened again. ZeroMQ reconnects only to a single, plain address. */
bool connection_is_indirect(const struct connection *conn);

/* Connects to a TCP address through the host that was last reached with ssh. Returns false if there is no such host.
 * *ret_fd is non-blocking, or -1 after a failure. */
bool connection_forward(const struct connection *conn, int *ret_fd, const char *host,
                        const char *port);

/* For a caller that polls, after a timeout: the connection to a host that has lost power stays open for minutes. The
 * next request begins with the next host of the context, which may not know the latest changes. Does nothing if there
 * is no other host. */
void connection_switch_host(struct connection *conn);

/* The next request opens a new connection. */
void connection_close(struct connection *conn);
void connection_deinit(struct connection *conn);

/* ---- requests: `request` is the struct of `kind` ---- */

/* The timeout of the options, else `default_ms`. */
int connection_timeout_ms(const struct connection *conn, int default_ms);

/* One attempt. The request must be within the bounds of its type. */
struct conn_result connection_try(struct connection *conn, enum wire_kind kind, const void *request,
                                  int timeout_ms);

/* Prints why an attempt has not yielded the expected response. Returns the exit status. */
int connection_report_failure(struct connection *conn, const struct conn_result *res);

/* Like connection_try(), but returns the response if it has the expected kind, and otherwise NULL. */
const void *connection_query(struct connection *conn, enum wire_kind kind, const void *request,
                             enum wire_kind expected, int timeout_ms);

/* Returns the response of the expected kind, and sets *ret_status to KITH_DONE. Otherwise reports the error, returns
 * NULL, and sets KITH_FAILED, or KITH_USAGE if the request exceeds a bound. */
const void *connection_request(struct connection *conn, enum wire_kind kind, const void *request,
                               enum wire_kind expected, int *ret_status);

/* Like connection_request(), for a response that may take `response_ms`. Retries still end after the usual timeout. */
const void *connection_request_long(struct connection *conn, enum wire_kind kind,
                                    const void *request, enum wire_kind expected, int response_ms,
                                    int *ret_status);

/* Requests the servers and keys of the message bus, for `service` unless that is NULL. Fails as connection_request()
 * does, and also if the bus is not running. */
const struct bus *connection_find_bus(struct connection *conn, const char *service,
                                      int *ret_status);

/* For streams on an open connection: send a message without waiting, and receive the next one. Receiving yields
 * KITH_CLIENT_TIMEOUT at `until_us`, by clock_now_us(). */
void connection_send(struct connection *conn, enum wire_kind kind, const void *message);
struct conn_result connection_receive(struct connection *conn, kith_time until_us);

/* Whether the response is a temporary refusal, so that the request can be repeated. */
bool conn_result_is_busy(const struct conn_result *res);

/* Sleeps for the interval between two retries or polls: 300 ms. */
void connection_pause(void);

/* A new id for a change. */
struct ulid connection_new_id(void);

/* The trace that this process belongs to, from $TRACEPARENT. */
struct traceparent connection_trace(void);

#endif
