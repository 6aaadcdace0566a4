#ifndef KITH_HTTP_STREAM_H
#define KITH_HTTP_STREAM_H
/*
 * What a client follows, and the next message for it, for both server-sent events and WebSocket. Pure, except for what
 * the directory reads.
 *
 * A stream reports states, not individual changes: the current state of each followed service and of the member list.
 * Nothing is buffered for a slow or disconnected client. When it is ready, it receives each thing that changed since
 * its position once, in the order of their last changes. Its position is the index of the last one it received
 * (directory.h).
 *
 * A client without a usable position (none, one from another host, or one older than the record of deletions) receives
 * everything: `begin`, each existing thing, and `whole`, which has a position again.
 *
 * Messages are JSON objects, each with a name:
 *     begin    {"index": 5}                              discard previous state; the full state follows
 *     service  {"index": 7, "service": "web", "endpoints": [...]}    as /api/v1/services/NAME/endpoints; [] also when
 *                                                                    it is gone
 *     members  {"index": 8, "members": [...]}            as /api/v1/members
 *     whole    {"index": 8}                              the full state has been sent
 *     happened {"position": 9, "what": ...}          as /api/v1/events, of a stream of happenings (event_feed.h), which
 *                                                    has begin and these
 *     changed  {"index": 10, "service": "web"}       in such a stream: lookups of this service have a new result
 *     end      {"text": "..."}                           why the peer ends the stream; reconnect with your position
 */
#include "api/http/exchange.h"

#define STREAM_SERVICES_MAX 16u

struct http_stream;
struct mailbox;

/* `names`: the services that are followed, and the members if they are; no names, no members: all of everything. Names
 * are copied. */
struct http_stream *http_stream_new(struct hub *hub, const struct bytes *names, unsigned names_n,
                                    bool members);
/* Of messages (messages.h), which is taken over. */
struct http_stream *http_stream_of_messages(struct hub *hub, struct mailbox *box);
/* Of what happens: begin has the position that it goes on from, and comes again when some of it was missed. */
struct http_stream *http_stream_of_happenings(struct hub *hub);
void http_stream_free(struct http_stream *s); /* may be NULL */

/* It tells what the client of this exchange may see, and ends when his token does. */
void http_stream_for(struct http_stream *s, struct exchange *x);
/* What changed later than this is told. Without it: all is. */
void http_stream_resume(struct http_stream *s, uint64_t position);
/* The next message is the last one. */
void http_stream_end(struct http_stream *s, const char *why);

struct http_stream_message {
    const char *name;
    uint64_t position; /* 0: it has none */
    struct buf json;   /* appended to */
};

/* False: there is nothing to tell now, or ever (http_stream_has_ended()). */
bool http_stream_next(struct http_stream *s, struct http_stream_message *ret);
bool http_stream_has_ended(const struct http_stream *s);

/* The owner is woken (directory_host.woken) when there is something again; watcher.owner is this. */
void http_stream_sleep(struct http_stream *s, void *owner);

#endif
