#ifndef KITH_HTTP_MESSAGES_H
#define KITH_HTTP_MESSAGES_H
/*
 * Streams of topic messages, like `kith subscribe`. Each is a subscription of the HTTP thread at the peer, renewed
 * while its client is connected. A message is delivered once, and only to connected clients: these streams have no
 * positions.
 *
 * Messages are acknowledged to the peer when the client has read them, so at most the peer's window
 * (core/gossip/topics/listener.h: 1,024 messages or 1 MiB) is held here for a slow client. Further messages queue at
 * the peer. When that queue is full too, the oldest are dropped, and `dropped` reports how many.
 *
 *     message  {"at": ..., "topic": "deploy.eu", "payload": "v2", ...}      as `kith -o json subscribe` prints it
 *     dropped  {"messages": 12}                                             so far
 */
#include "api/http/http_stream.h"

#define MESSAGES_STREAMS_MAX 256u

struct ask;
struct mailbox;

LIST_HEAD(mailboxes, mailbox);

struct messages { /* a zeroed one is valid and empty; the HTTP thread's */
    struct hub *hub;
    struct ask *ask; /* NULL: nobody hears what is sent */
    struct mailboxes all;
    uint64_t last; /* number given */
    uint32_t n;
};

/* For a subscription; 0: there are as many as there may be. */
uint64_t messages_number(struct messages *m);

/* A message of the peer. False: none for this. */
bool messages_take(struct messages *m, enum wire_kind kind, struct bytes payload);

/* Renews what it is time for. */
void messages_run(struct messages *m);
kith_time messages_deadline(const struct messages *m);

/* The peer has taken the subscription, which is copied. */
struct mailbox *mailbox_new(struct messages *m, const struct subscribe *request);
void mailbox_free(struct mailbox *b); /* and ends the subscription */

bool mailbox_is_allowed(const struct mailbox *b, const struct authority_subject *who);
/* As http_stream_next(). */
bool mailbox_next(struct mailbox *b, struct http_stream_message *ret);
/* Woken when there is something again. */
struct resource *mailbox_news(struct mailbox *b);

#endif
