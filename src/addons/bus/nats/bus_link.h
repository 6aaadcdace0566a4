#ifndef KITH_BUS_LINK_H
#define KITH_BUS_LINK_H
/*
 * A connection to the message bus (NATS), and the JetStream requests that the commands and services of `kith-bus`
 * share.
 *
 * A queue is a stream whose messages are removed once they are acknowledged, with one consumer, BUS_WORKERS, that all
 * workers share. A roaming connection switches to another server after a timeout. Growing the bus means turning its
 * single server into a cluster of three.
 *
 * Functions return the exit status, and have reported any error.
 */
#include "addons/bus/nats/bus_holder.h"
#include "addons/bus/nats/nats.h"
#include "addons/bus/wire/bus_names.h"
#include "client/connection/connection.h"
#include "core/control/bus/bus_service.h" /* BUS_ADVISORIES */
#include "core/wire/gen/audit.h"

#include <jansson.h>

struct bus_link {
    struct connection *conn;
    struct nats *nats;
    kith_time deadline_us; /* Deadline of requests. */
    /* Overall deadline of a long wait, or KITH_NEVER; 0 for ordinary requests. */
    kith_time wait_end_us;
    unsigned attempt; /* Selects the server that is tried first. */
    /* No state is tied to the connection, so it may move to another server at any time. */
    bool roams;
    size_t stored_n;      /* Messages that the last bus_store() stored before any failure. */
    uint64_t stored_mask; /* Bit mask of the messages that it is known to have stored. */
    struct bus_holder holder;
};

/* Connects with credentials from the daemon, as the operator or with a token. If $KITH_MESSAGES is set, it names a
 * directory with the credentials instead: messages.nk, messages-ca.pem and messages-servers. */
int bus_open(struct bus_link *ret, struct connection *conn);
/* As bus_open(), for clients that only make requests: switches to the next server after a timeout. `attempt` selects
 * the first server. */
int bus_open_roaming(struct bus_link *ret, struct connection *conn, unsigned attempt);
/* bus_open_roaming() for a client that names its subjects and streams later (bus_holder.h). The other functions
 * require a token to have `run` on everything. */
int bus_open_limited(struct bus_link *ret, struct connection *conn);
/* bus_open_roaming() before a change of a stream or queue, so that the audit log also records a refusal. */
int bus_open_to_change(struct bus_link *ret, struct connection *conn, enum bus_change_kind kind,
                       const char *name);
/* A roaming connection for optional use; an unavailable bus is not an error. */
bool bus_open_quietly(struct bus_link *ret, struct connection *conn);
/* Replaces a lost or unresponsive connection, retrying until the request deadline. */
int bus_reconnect(struct bus_link *b);
/* For services with state that is tied to their connections: restarts `work` after each failure, with the next
 * server first. Gives up after several quick failures in a row, so that Kith shows the service as failing. */
int bus_run_with_failover(struct connection *conn,
                          int (*work)(struct connection *conn, unsigned attempt));
void bus_close(struct bus_link *b);
void bus_reset_deadline(struct bus_link *b); /* Restarts the request timeout. */

/* Retries a request, reconnecting as needed, until it gets a response or the deadline passes. `request` is
 * nats_request() or nats_pull(). */
int bus_request(struct bus_link *b, struct nats_message m, struct nats_frame *ret,
                int (*request)(struct nats *n, struct nats_message m, struct nats_frame *ret,
                               kith_time until_us));

/* Reports the error `r` of a nats_*() call. */
int bus_report_error(struct bus_link *b, int r);

/* Why a JetStream request failed. Code 0 is a connection or permission error that is already reported. */
struct bus_refusal {
    int code;           /* An HTTP status code. */
    bool no_responders; /* Nothing subscribes to the subject. */
    char text[256];
};
/* Sends a request to $JS.API.`what`, and returns the response, or NULL with the reason in *ret. Takes ownership of
 * `body`, which may be NULL. Retries while the servers have no leader. */
json_t *bus_api_try(struct bus_link *b, const char *what, json_t *body, struct bus_refusal *ret);
/* As bus_api_try(), and also reports a refusal. */
json_t *bus_api_call(struct bus_link *b, const char *what, json_t *body);
/* As bus_api_call() for `what`.`name`, but discards the response and returns an exit status. */
int bus_api_do(struct bus_link *b, const char *what, const char *name, json_t *body);

/* The code of a failure that may be retried. */
#define BUS_UNAVAILABLE 503
/* In the error text for a stream that is too large. */
#define BUS_NO_STORAGE "insufficient storage"
/* Parses a JetStream response. Returns NULL with the reason in *ret if it is an error. */
json_t *bus_parse_response(struct bytes text, struct bus_refusal *ret);

/* Returns JetStream's description of each stream, as an array; NULL after reporting an error. */
json_t *bus_list_streams(struct bus_link *b);

/* A message that was read from a stream. */
struct bus_stored {
    /* Header lines with their CRLF, without the version line. All in mem. */
    struct bytes subject, payload, headers;
    uint64_t seq;
    struct bytes time; /* RFC 3339 */
};
void bus_stored_read(struct bus_stored *ret, const json_t *response, struct arena *mem);
/* Results other than 0 of the next two functions. */
enum { BUS_NONE = 1, BUS_READ_ERROR = 2 };
int bus_stored_parse(struct bus_stored *ret, const struct nats_frame *response, struct arena *mem);
/* Reads the first message from `seq` on that matches `subject`. Reports errors. */
int bus_stored_next(struct bus_link *b, struct bus_stored *ret, const char *stream, uint64_t seq,
                    const char *subject, struct arena *mem);
/* Deletes one message, which may be gone already. Reports errors. */
int bus_stored_remove(struct bus_link *b, const char *stream, uint64_t seq, struct arena *mem);
/* Deletes the oldest `max` messages that match `subject`. A missing stream has none. *ret_count, unless it is NULL,
 * is the number deleted, also after a failure. */
int bus_stored_erase(struct bus_link *b, const char *stream, const char *subject, uint64_t max,
                     uint64_t *ret_count);

struct bus_outgoing {
    struct bytes subject, headers, payload; /* `headers` has complete lines, or is empty. */
    const char *id;                         /* Streams deduplicate by this id, for two minutes. */
};
#define BUS_BATCH_MAX 64

/* Publishes up to BUS_BATCH_MAX messages, and waits until streams have stored them. If one is refused, reports that
 * and returns KITH_FAILED; others may have been stored. */
int bus_store(struct bus_link *b, const struct bus_outgoing *messages, size_t n);

/* Publishes a message that has an id header, retrying until a stream responds. Returns as bus_api_try(). */
json_t *bus_publish(struct bus_link *b, struct nats_message m, struct bus_refusal *ret);

/* Whether no stream accepts the message's subject. Returns false if that is unknown, for example without a leader. */
bool bus_is_unroutable(struct bus_link *b, struct nats_message m);
int bus_fail_unroutable(struct bus_link *b, struct bytes subject); /* Reports that error. */

/* Returns the value of the KV key that exists while the bus grows (bus_growing.h). Empty if the key is absent, or
 * the client may not read it. */
struct bytes bus_read_grow_marker(struct bus_link *b);
/* If the bus is growing, reports that `name` is unavailable until that ends, and returns true. */
bool bus_report_if_growing(struct bus_link *b, struct bytes name);

/* Creates the streams for dead letters and delayed messages, and applies the service `kith-bus` that processes them. */
int bus_dead_prepare(struct bus_link *b);
/* Applies a service of one instance that runs this program with its own key. Fills in argv[0], and all of *spec
 * except its name, environment, user, partition, grace period and permissions. */
int bus_apply_own_service(struct connection *conn, struct service_spec *spec, struct bytes *argv,
                          uint32_t argv_n);
int bus_dead_create_stream(struct bus_link *b); /* Creates only the stream of dead letters. */
/* Applies a service that runs `kith-bus GROUP serve` with full access to the bus, unless it exists. */
int bus_helper_apply(struct connection *conn, const char *name, const char *group);
bool bus_has_service(struct connection *conn, const char *name);
bool bus_needs_tag(struct connection *conn); /* see bus_service_needs_tag() */
/* For a service that starts as root: connect to the local daemon, whose socket belongs to root, and then switch to
 * the service's own user id. */
int bus_connect_local_daemon(struct connection *conn);
int bus_drop_root(const char *service);
/* Returns the number of dead letters of a queue. */
uint64_t bus_dead_count(struct bus_link *b, const char *queue);
/* Counts the dead letters whose subjects match this pattern. */
uint64_t bus_dead_count_of(struct bus_link *b, const char *subjects);
bool bus_is_queue(const json_t *info);    /* `info` is JetStream's description of a stream. */
bool bus_is_internal(const char *stream); /* Whether Kith itself uses the stream. */

/* Write and read the W3C traceparent header. An empty trace writes nothing. */
void bus_trace_write(struct buf *headers, struct traceparent trace);
struct traceparent bus_trace_read(const struct nats_frame *f);
/* Call before changing a stream or queue, so that the daemon records the change in its audit log. */
int bus_audit_change(struct bus_link *b, enum bus_change_kind kind, const char *name);
/* Returns 3 if the servers are clustered, and otherwise 1. */
int bus_replicas(const struct bus_link *b);
/* Warns if the servers run a version that is known to lose messages. */
void bus_warn_of_version(const struct bus_link *b);

/* RPC. A request states the caller's timeout in ms in the header BUS_TIMEOUT, unless it is the default. Workers are
 * in a queue group. While working, they send heartbeats to BUS_ALIVE followed by the reply subject. */
#define BUS_TIMEOUT            "Kith-Timeout"
#define BUS_DEFAULT_TIMEOUT_MS 30000
#define BUS_GROUP              "q" /* The default of NATS's own libraries. */
/* A request with this header may be queued indefinitely: its timeout starts when it runs. Until then its heartbeats
 * contain BUS_WAITS, and the worker may return it with a response that has the header BUS_NOT_RUN. */
#define BUS_QUEUEABLE "Kith-Patient"
#define BUS_WAITS     "waits"
#define BUS_NOT_RUN   "Kith-Not-Run"
/* The range of versions that the caller accepts. The result of such a request has its version in the same header. */
#define BUS_VERSION      "Kith-Version"
#define BUS_CONTENT_TYPE "Content-Type" /* of a payload that is not JSON */
struct function_book;
/* Lists the functions that the daemon knows from services and, unless `b` is NULL, other functions that respond on
 * the bus. */
void bus_list_functions(struct connection *conn, struct bus_link *b, struct function_book *ret);
/* The same, with its own connection to the bus if that is running and the caller may use it. */
int bus_find_functions(struct connection *conn, struct function_book *ret);

/* Starts the bus unless it exists, and waits until it can be used. */
int bus_enable(struct connection *conn);
/* Turns one server into three. Streams are saved in `directory` meanwhile, and a repeated call resumes from there. */
int bus_grow(struct connection *conn, const char *directory, bool force);

struct bus_topics { /* patterns of pub/sub topics, at most 8 */
    const char *const *patterns;
    uint32_t count;
};
/* Applies the service BUS_TOPICS, which joins these topics with the subjects of the same names. */
int bus_topics_join(struct connection *conn, struct bus_topics topics);

/* The main loops of the bus's services. `argv` ends with NULL. */
/* kith-nats: executes the server `argv`, which listens at ADDR:PORT. */
int bus_watch(const char *address, char *const *argv);
/* a service with `run: {function: ...}` */
int bus_function_serve(struct connection *conn, char *const *argv);
int bus_topics_serve(struct connection *conn, struct bus_topics topics); /* BUS_TOPICS */
int bus_replicator_serve(struct connection *conn);                       /* kith-bridge */
int bus_serve(struct connection *conn);                                  /* kith-bus */
int bus_rule_serve_actions(struct connection *conn);                     /* kith-do */
int bus_rule_serve(struct connection *conn);                             /* kith-rules */

/*
 * The main loop of the service kith-bus: moves dead letters and delayed messages over BUS_LINKS connections until
 * until_us. The next call resumes. Returns false if a connection is lost or unresponsive; work in flight is then
 * discarded, and the next call may pass new connections. On SIGTERM, finishes the work in flight and terminates the
 * program.
 */
#define BUS_LINKS 3
bool bus_move_messages(struct nats *const *links, kith_time until_us);

/* A pull request to a stream's consumer BUS_WORKERS. It ends with the requested number of messages, or with a
 * status. */
struct bus_pull {
    uint64_t token; /* 0 if no request is pending. */
    size_t remaining;
    kith_time expires_us; /* The request has ended by then, unless its server was lost. */
};
#define BUS_PULL_S 3 /* Server-side expiry of a pull request. */
void bus_pull_send(struct bus_pull *p, struct nats *n, const char *stream, size_t batch,
                   uint64_t token);
bool bus_pull_is_pending(const struct bus_pull *p); /* If false, send the next request. */
/* Ends the request if `token` is its own. */
bool bus_pull_on_reply(struct bus_pull *p, uint64_t token);
/* Counts a message; returns false if none was requested. */
bool bus_pull_on_message(struct bus_pull *p);

#endif
