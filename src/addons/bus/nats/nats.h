#ifndef KITH_BUS_NATS_H
#define KITH_BUS_NATS_H
/*
 * A minimal client of the message bus for kith-bus: one TLS connection with an nkey, one thread, and a deadline for
 * each call. Data from the server stays valid until the next call.
 *
 * Functions return 0, NATS_LATE on a timeout, or NATS_LOST if the connection is no longer usable or the server refused.
 * nats_why() gives the reason.
 */
#include "addons/bus/wire/nats_frame.h"
#include "lib/base/buf.h"
#include "lib/base/time.h"

#include <poll.h>

struct nats;

enum { NATS_LATE = 3, NATS_LOST = 4 };

struct nats_config {             /* borrowed by nats_open() */
    const struct bytes *servers; /* tls://ADDR:PORT; the first that answers */
    size_t servers_n;
    struct bytes key;       /* an nkey's seed */
    struct bytes authority; /* PEM */
    /* Optional. Connects through a tunnel, or returns false for a direct connection. *ret_fd is -1 on failure. */
    bool (*tunnel)(void *user, int *ret_fd, const char *host, const char *port);
    void *tunnel_user;
    struct bytes name; /* answers come to _INBOX.NAME.> */
};

/* NULL: *why says what is wrong. */
struct nats *nats_open(const struct nats_config *c, kith_time until_us, struct buf *why);
void nats_close(struct nats *n); /* may be given NULL */
const char *nats_why(struct nats *n);

struct nats_server {
    bool clustered;       /* there are several servers */
    unsigned version;     /* 2009: 2.9 */
    uint64_t payload_max; /* bytes of a message */
};
const struct nats_server *nats_server(const struct nats *n);

/* After a restart or a cut a server of 2.9 may number messages otherwise than the others do. */
static inline bool nats_copies_agree(const struct nats_server *s)
{
    return !s->clustered || s->version >= 2010;
}

/* A subject of this connection's own, for what nats_next() is to get; and the answer to what came there. */
const char *nats_chunks(const struct nats *n);
int nats_answer(struct nats *n, const struct nats_frame *f, kith_time until_us);

/* Many on their way at once: a message that goes out with the next nats_next(), whose answer is known by its token.
 * 0: none is wanted. Tokens are the caller's, who sends no other requests meanwhile. */
void nats_post(struct nats *n, struct nats_message m, uint64_t token);
bool nats_token(const struct nats *n, const struct nats_frame *f,
                uint64_t *ret); /* false: it is no answer */

/* The next message that comes to any name below the inbox. */
int nats_next(struct nats *n, struct nats_frame *ret, kith_time until_us);

/* Also to hear of a subject; of those in a queue group one gets each message. Goes out with the next nats_next(), as
 * does what is said to somebody else's subject, of which nothing comes back. */
void nats_subscribe(struct nats *n, const char *subject, const char *queue);
void nats_unsubscribe(struct nats *n); /* from all of these */
void nats_say(struct nats *n, struct nats_message m);

/* From now on a message that the server does not let it publish is lost, and not the connection. */
void nats_bear_refusals(struct nats *n);

/* Sends what was posted, and waits for nothing. */
int nats_flush(struct nats *n, kith_time until_us);

/* Waits until the server has read all that was posted. Only for a connection that expects no message yet. */
int nats_ping(struct nats *n, kith_time until_us);

/* A server that hangs closes nothing, and its kernel answers for it. To be called about once a second, when nats_next()
 * has been late: NATS_LATE; NATS_LOST: it was asked whether it is there, and has said nothing for some seconds. */
int nats_watch(struct nats *n);

/* For who waits for other things, too, once nats_next() is late. */
struct pollfd nats_poll(const struct nats *n);

/* Until one of several connections has something to do: nats_next() with the time 0 does it, or is late. */
int nats_wait(struct nats *const *all, size_t count, kith_time until_us);

/* Publishes and waits for the answer to this; others that come meanwhile are dropped. */
int nats_request(struct nats *n, struct nats_message m, struct nats_frame *ret, kith_time until_us);

/* The same for a request by which a consumer hands out a message: that comes under its own subject. */
int nats_pull(struct nats *n, struct nats_message m, struct nats_frame *ret, kith_time until_us);

/* Several at once, which takes little longer than one: `take` gets the answer to each, in the order in which they come.
 * Replies in `m` are not used. */
int nats_request_all(struct nats *n, const struct nats_message *m, size_t count,
                     void (*take)(void *arg, size_t i, const struct nats_frame *f), void *arg,
                     kith_time until_us);

#endif
