#ifndef KITH_API_EVENT_FEED_H
#define KITH_API_EVENT_FEED_H
/*
 * The events of `kith events`, for streams that follow them (http_stream.h). The peer does not push events, so it is
 * polled every EVENT_FEED_POLL_US, once for all followers, and only while there are any. Single-threaded.
 *
 * The latest EVENT_FEED_MAX events are kept. A client that reconnects with a position that they cover resumes there.
 * Other clients start with the next event, and are notified of that. A position is the peer's event number plus an
 * offset that increases with each start of the daemon, so positions from an earlier start are recognized.
 */
#include "api/http/exchange.h"

#include <bsd/sys/queue.h>

#define EVENT_FEED_MAX     1024u
#define EVENT_FEED_POLL_US (250 * KITH_MS)

struct peer_rpc;

struct event_feed_item {
    TAILQ_ENTRY(event_feed_item) link;
    uint64_t position;
    struct buf json;
};

TAILQ_HEAD(event_feed_items, event_feed_item);

struct event_feed {
    struct hub *hub;
    struct peer_rpc *rpc;   /* channel to the peer; NULL until set */
    uint64_t base;          /* offset added to the peer's event numbers */
    uint64_t last_number;   /* the peer's number of the last event; 0 if none yet */
    bool synced;            /* the starting position is known */
    uint64_t pending;       /* id of the request in flight, or 0 */
    kith_time next_poll_us; /* time of the next poll */
    uint32_t followers, count;
    struct event_feed_items items; /* oldest first */
    struct resource resource;      /* woken by new events */
};

void event_feed_init(struct event_feed *feed, struct hub *hub);
void event_feed_deinit(struct event_feed *feed); /* no followers may remain */

void event_feed_follow(struct event_feed *feed);
void event_feed_unfollow(struct event_feed *feed);

kith_time event_feed_deadline(const struct event_feed *feed);
/* Polls the peer if there are followers and a poll is due. */
void event_feed_poll(struct event_feed *feed);
/* Handles a response from the peer. Returns false if it belongs to another request. */
bool event_feed_receive(struct event_feed *feed, uint64_t number, enum wire_kind kind,
                        struct bytes payload);

/* The position of the latest event. */
uint64_t event_feed_position(const struct event_feed *feed);
/* Whether all events after `position` are still buffered. */
bool event_feed_covers(const struct event_feed *feed, uint64_t position);
/* Returns the first event after `position`, or NULL. It is valid until the next event_feed_receive(). */
const struct event_feed_item *event_feed_after(const struct event_feed *feed, uint64_t position);

#endif
