#ifndef KITH_HTTP_STREAM_H
#define KITH_HTTP_STREAM_H
/*
 * Tracks what a streaming client follows and produces its next message, for both server-sent events and WebSocket.
 * Pure, except for the directory's reads.
 *
 * A stream reports states, not individual changes: the current state of each followed service and of the member list.
 * Nothing is buffered for a slow or disconnected client. When it is ready, it receives each item that changed since its
 * position once, in the order of their last changes. Its position is the index of the last item it received
 * (directory.h).
 *
 * A client without a usable position (none, one from another host, or one older than the record of deletions) receives
 * a snapshot: `begin`, each existing item, and `whole`, which has a position again.
 *
 * Messages are JSON objects, each with a name:
 *     begin     {"index": 5}                     discard previous state; a snapshot follows
 *     service   {"index": 7, "service": "web",   as /api/v1/services/NAME/endpoints;
 *                "endpoints": [...]}             also [] for a deleted service
 *     members   {"index": 8, "members": [...]}   as /api/v1/members
 *     whole     {"index": 8}                     the snapshot is complete
 *     happened  {"position": 9, "what": ...}     in an event stream: as /api/v1/events (event_feed.h)
 *     changed   {"index": 10, "service": "web"}  in an event stream: lookups of the service changed
 *     end       {"text": "..."}                  why the stream ends; reconnect with your position
 */
#include "api/http/exchange.h"

#define STREAM_SERVICES_MAX 16u

struct http_stream;
struct mailbox;

/* Follows the named services, and the member list if `members` is set. With neither, follows everything. The names
 * are copied. */
struct http_stream *http_stream_new(struct hub *hub, const struct bytes *names, unsigned names_n,
                                    bool members);
/* Streams topic messages (messages.h). Takes ownership of the mailbox. */
struct http_stream *http_stream_new_topics(struct hub *hub, struct mailbox *mailbox);
/* Streams cluster events. `begin` carries the starting position, and is sent again if events were missed. */
struct http_stream *http_stream_new_events(struct hub *hub);
void http_stream_free(struct http_stream *s); /* accepts NULL */

/* Limits the stream to what the exchange's client may see, and ends it when the client's token becomes invalid. */
void http_stream_set_client(struct http_stream *s, struct exchange *x);
/* Sends only the changes after `position`, if it is usable, instead of starting with a snapshot. */
void http_stream_resume(struct http_stream *s, uint64_t position);
/* Makes `end` the next and last message. `why` is borrowed. */
void http_stream_end(struct http_stream *s, const char *why);

struct http_stream_message {
    const char *name;
    uint64_t position; /* 0: none */
    struct buf json;   /* appended to */
};

/* Returns false if there is no message now, or the stream has ended (http_stream_has_ended()). */
bool http_stream_next(struct http_stream *s, struct http_stream_message *ret);
bool http_stream_has_ended(const struct http_stream *s);

/* Arranges a call of directory_host.woken, with `owner` in the watcher, when more messages may be available. */
void http_stream_watch(struct http_stream *s, void *owner);

#endif
