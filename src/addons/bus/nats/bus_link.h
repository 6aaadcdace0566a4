#ifndef KITH_BUS_LINK_H
#define KITH_BUS_LINK_H
/*
 * A connection to the message bus, and the JetStream requests that the commands and services of `kith-bus` share.
 *
 * A queue is a stream whose messages are removed once they are acknowledged, with one consumer, BUS_WORKERS, that all
 * workers share. Functions return the exit status, and have reported any error.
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
    kith_time until_us; /* of requests */
    kith_time
        end_us; /* for who waits longer than a request takes: the end of it all, KITH_NEVER; else 0 */
    unsigned turn; /* which of the servers is tried first */
    bool roams;    /* nothing is tied to the connection: another server may be asked at any time */
    size_t stored; /* by the last bus_store(): all letters, or those before the one that failed */
    uint64_t kept; /* likewise, a bit for each letter that is known to be kept */
    struct bus_holder holder;
};

/* As the operator or the holder of a token, by what the peer says; or as who $KITH_MESSAGES names: a folder with
 * messages.nk, messages-ca.pem and messages-servers. */
int bus_open(struct bus_link *ret, struct connection *conn);
/* The same for who only makes requests: when a server is silent the next one is asked, beginning with `turn`. */
int bus_open_roaming(struct bus_link *ret, struct connection *conn, unsigned turn);
/* bus_open_roaming() for a client that names its subjects and streams later (bus_holder.h). The other functions
 * require a token to have `run` on everything. */
int bus_open_limited(struct bus_link *ret, struct connection *conn);
/* bus_open_roaming() before a change of a stream or queue, so that the audit log also records a refusal. */
int bus_open_to_change(struct bus_link *ret, struct connection *conn, enum bus_change_kind kind,
                       const char *name);
bool bus_open_quietly(struct bus_link *ret,
                      struct connection *conn); /* likewise; false: nothing is said */
/* The connection is lost, or its server silent: opens another one, until requests are late. */
int bus_open_again(struct bus_link *b);
/* For services whose work is tied to connections: whenever `work` fails it begins anew, with the next server first. It
 * is given up, so that Kith shows that something is wrong, when it fails at once several times in a row. */
int bus_work_roaming(struct connection *conn, int (*work)(struct connection *conn, unsigned turn));
void bus_close(struct bus_link *b);
void bus_renew(struct bus_link *b); /* requests have their whole time again */

/* Makes a request until it is answered, also by another server: `request` is nats_request() or nats_pull(). */
int bus_request(struct bus_link *b, struct nats_message m, struct nats_frame *ret,
                int (*request)(struct nats *n, struct nats_message m, struct nats_frame *ret,
                               kith_time until_us));

/* What went wrong with the connection. */
int bus_failed(struct bus_link *b, int r);

/* What JetStream answers to a request; `what` is the end of its subject, `body` is taken over and may be NULL.
 * While its servers have no leader it is asked again. NULL: refused, or, with code 0, the connection was lost
 * and that has been said. */
struct bus_refusal {
    int code;    /* as of HTTP */
    bool nobody; /* no server takes the subject at all */
    char text[256];
};
json_t *bus_try(struct bus_link *b, const char *what, json_t *body, struct bus_refusal *ret);
/* The same; a refusal is said, too. */
json_t *bus_ask(struct bus_link *b, const char *what, json_t *body);
/* The same where the answer says no more than that it is done; an exit status. */
int bus_do(struct bus_link *b, const char *what, const char *name, json_t *body);

/* An answer of JetStream, taken apart. NULL: *ret says why it is none; with BUS_UNAVAILABLE one may ask again. */
#define BUS_UNAVAILABLE 503
#define BUS_NO_ROOM     "insufficient storage" /* in the refusal of a stream that is to be too large */
json_t *bus_accept(struct bytes text, struct bus_refusal *ret);

/* What JetStream says of each stream, as an array. NULL: what went wrong has been said. */
json_t *bus_list_streams(struct bus_link *b);

/* A message that a stream has. */
struct bus_stored {
    struct bytes subject, payload,
        headers; /* headers without the version, lines with their ends; in mem */
    uint64_t seq;
    struct bytes time; /* RFC 3339 */
};
/* The first one from `seq` on whose subject is like this. 0; BUS_NONE; BUS_WRONG: it has been said. */
enum { BUS_NONE = 1, BUS_WRONG = 2 };
int bus_stored_read(struct bus_stored *ret, const struct nats_frame *answer, struct arena *mem);
int bus_stored_next(struct bus_link *b, struct bus_stored *ret, const char *stream, uint64_t seq,
                    const char *subject, struct arena *mem);

struct bus_letter {
    struct bytes subject, headers, payload; /* headers: lines, or none */
    const char *id; /* of several with the same one a stream keeps one, for two minutes */
};
#define BUS_TOGETHER 64

/* Publishes up to BUS_TOGETHER and waits until streams have them. KITH_FAILED: one was refused, which has been said;
 * others may have been kept. */
int bus_store(struct bus_link *b, const struct bus_letter *letters, size_t n);

/* One that has an id among its headers, until a stream answers; as bus_try(). */
json_t *bus_publish(struct bus_link *b, struct nats_message m, struct bus_refusal *ret);

/* Whether no stream takes its subject; while there is no leader, that cannot be told. */
bool bus_is_for_nobody(struct bus_link *b, struct nats_message m);
int bus_for_nobody(struct bus_link *b, struct bytes subject); /* says so */

/* The value of the key that is there while the bus grows (bus_growing.h); else, and for who may not read it, empty. */
struct bytes bus_growth(struct bus_link *b);
/* True: it grows, and it has been said that `name` cannot be used until that is over. */
bool bus_growing_told(struct bus_link *b, struct bytes name);

/* Makes the streams that dead letters and delays need, and has the service `kith-bus` move them. */
int bus_dead_prepare(struct bus_link *b);
/* Applies a service of one instance that runs this program with a key of its own; argv[0] is filled in, as is all of
 * *spec but its name, environment, user, partition, grace and rights. */
int bus_run_own(struct connection *conn, struct service_spec *spec, struct bytes *argv,
                uint32_t argv_n);
int bus_dead_stream(struct bus_link *b); /* the stream of dead letters alone */
/* Has a service run `kith-bus GROUP serve`, with a key that may do everything on the bus, unless it is there. */
int bus_helper_apply(struct connection *conn, const char *name, const char *group);
bool bus_has_service(struct connection *conn, const char *name);
/* For a service that starts as root: connects with the peer of this host, whose socket is root's; then it changes to
 * its own user id. */
int bus_own_peer(struct connection *conn);
int bus_drop_root(const char *service);
/* How many dead ones a queue has. */
uint64_t bus_dead_count(struct bus_link *b, const char *queue);
uint64_t bus_dead_count_of(struct bus_link *b, const char *subjects); /* in BUS_DEAD */
bool bus_is_queue(const json_t *info); /* by what JetStream says of a stream */
bool bus_is_own(const char *stream);   /* one that Kith itself needs */

/* Appends the header that passes a trace on, if there is one; and the trace that a message is a part of. */
void bus_trace_write(struct buf *headers, struct traceparent trace);
struct traceparent bus_trace_read(const struct nats_frame *f);
/* Before a stream or queue is changed: has the daemon record that in its audit log. */
int bus_announce(struct bus_link *b, enum bus_change_kind kind, const char *name);
/* 3 where there are three servers. */
int bus_replicas(const struct bus_link *b);
/* Says so where the servers are of a version that is known to lose messages. */
void bus_warn_of_version(const struct bus_link *b);

/* Calls of functions. Requests say how long the caller waits, in ms, unless it is the usual time; who answers is in a
 * queue group, and says now and then that it works on it still, to BUS_ALIVE and the subject of the answer. */
#define BUS_TIMEOUT  "Kith-Timeout"
#define BUS_USUAL_MS 30000
#define BUS_GROUP    "q" /* as NATS's own libraries call it */
/* A request with this header may wait for its turn as long as it has to: its time begins with its run. Until then the
 * signs of life say BUS_WAITS, and it may be handed back by an answer with the header BUS_NOT_RUN. */
#define BUS_PATIENT "Kith-Patient"
#define BUS_WAITS   "waits"
#define BUS_NOT_RUN "Kith-Not-Run"
struct function_book;
/* What the peer says of services, and what answers on the bus beside these; `b` NULL: the former alone. */
void bus_learn_functions(struct connection *conn, struct bus_link *b, struct function_book *ret);
/* The same, with its own connection to the bus if that is running and the caller may use it. */
int bus_find_functions(struct connection *conn, struct function_book *ret);

/* Turns one server into three. Streams are saved in `directory` meanwhile, and a repeated call resumes from there. */
int bus_grow(struct connection *conn, const char *directory, bool force);

struct bus_topics { /* patterns of pub/sub topics, at most 8 */
    const char *const *patterns;
    uint32_t count;
};
/* Applies the service BUS_TOPICS, which joins these topics with the subjects of the same names. */
int bus_topics_join(struct connection *conn, struct bus_topics topics);

/* The main loops of the bus's services. `argv` ends with NULL. */
int bus_watch(const char *address,
              char *const *argv); /* kith-nats: becomes the server `argv` at ADDR:PORT */
int bus_function_serve(struct connection *conn,
                       char *const *argv); /* a service with `run: {function: ...}` */
int bus_topics_pass(struct connection *conn, struct bus_topics topics); /* BUS_TOPICS */
int bus_replicator_serve(struct connection *conn);                      /* kith-bridge */
int bus_serve(struct connection *conn);                                 /* kith-bus */
int bus_rule_do(struct connection *conn);                               /* kith-do */
int bus_rule_serve(struct connection *conn);                            /* kith-rules */

/* What the service does, by so many connections, until the time is over; it goes on where it was with the next call.
 * False: a connection is lost or silent; what was on its way is forgotten, and the next call may bring others.
 * SIGTERM ends the program once what is on its way is done. */
#define BUS_LINKS 3
bool bus_move(struct nats *const *links, kith_time until_us);

/* A request for messages of a stream's BUS_WORKERS, which answers with as many, or says that there are no more. */
struct bus_pull {
    uint64_t token; /* 0: there is none */
    size_t left;
    kith_time late_us; /* by then it has ended, unless the server that had it is lost */
};
#define BUS_PULL_S 3 /* for the next message, on the server's side */
void bus_pull_ask(struct bus_pull *p, struct nats *n, const char *stream, size_t batch,
                  uint64_t token);
bool bus_pull_is_out(const struct bus_pull *p);         /* false: it is time for another */
bool bus_pull_ends(struct bus_pull *p, uint64_t token); /* whether this is its answer: it is over */
bool bus_pull_counts(struct bus_pull *p); /* a message came; false: it was not asked for */

#endif
