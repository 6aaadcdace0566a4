#ifndef KITH_HTTP_MESSAGES_H
#define KITH_HTTP_MESSAGES_H
/*
 * Streams of topic messages, like `kith topic subscribe`. Each is a subscription of the HTTP thread at the peer,
 * renewed while its client is connected. A message is delivered once, and only to connected clients: these streams have
 * no positions.
 *
 * Messages are acknowledged to the peer when the client has read them, so at most the peer's window
 * (core/gossip/topics/listener.h: 1,024 messages or 1 MiB) is held here for a slow client. Further messages queue at
 * the peer. When that queue is full too, the oldest are dropped, and `dropped` reports how many.
 *
 *     message  {"at": ..., "topic": "deploy.eu", "payload": "v2", ...}      as `kith topic subscribe` prints JSON
 *     dropped  {"messages": 12}                                             so far
 */
#include "api/http/http_stream.h"

#define MESSAGES_STREAMS_MAX 256u

struct peer_rpc;
struct mailbox;

LIST_HEAD(mailboxes, mailbox);

struct messages { /* zero-initialize; owned by the HTTP thread */
    struct hub *hub;
    struct peer_rpc *rpc; /* NULL: nothing is sent to the peer */
    struct mailboxes all;
    uint64_t last_number; /* last subscription number assigned */
    uint32_t n;
};

/* Returns a new subscription number, or 0 if MESSAGES_STREAMS_MAX is reached. */
uint64_t messages_next_number(struct messages *m);

/* Handles a message from the peer. Returns false unless it is a delivery. */
bool messages_handle_delivery(struct messages *m, enum wire_kind kind, struct bytes payload);

/* Renews the leases that are due. */
void messages_renew_leases(struct messages *m);
kith_time messages_deadline(const struct messages *m);

/* Creates the queue for a subscription that the peer has accepted. Copies the request. */
struct mailbox *mailbox_new(struct messages *m, const struct subscribe *request);
void mailbox_free(struct mailbox *mb); /* also unsubscribes */

bool mailbox_is_allowed(const struct mailbox *mb, const struct authority_subject *who);
/* As http_stream_next(). */
bool mailbox_next(struct mailbox *mb, struct http_stream_message *ret);
/* The resource to watch for new messages. */
struct resource *mailbox_resource(struct mailbox *mb);

#endif
