#ifndef KITH_HTTP_HAPPENINGS_H
#define KITH_HTTP_HAPPENINGS_H
/*
 * The events of `kith events`, for streams that follow them (http_stream.h). The peer does not push events, so it is
 * polled every HAPPENINGS_EVERY_US, once for all followers, and only while there are any. Single-threaded.
 *
 * The latest HAPPENINGS_KEPT events are kept. A client that reconnects with a position that they cover resumes there.
 * Other clients start with the next event, and are notified of that. A position is the peer's event number plus an
 * offset that increases with each start of the daemon, so positions from an earlier start are recognized.
 */
#include "api/http/exchange.h"

#include <bsd/sys/queue.h>

#define HAPPENINGS_KEPT     1024u
#define HAPPENINGS_EVERY_US (250 * KITH_MS)

struct ask;

struct happening {
    TAILQ_ENTRY(happening) others;
    uint64_t position;
    struct buf json;
};

TAILQ_HEAD(happening_list, happening);

struct happenings {
    struct hub *hub;
    struct ask *ask;   /* channel to the peer; NULL until set */
    uint64_t base;     /* offset added to the peer's event numbers */
    uint64_t last;     /* the peer's number of the last event; 0 if none yet */
    bool known;        /* the starting position is known */
    uint64_t asked;    /* id of the request in flight, or 0 */
    kith_time next_us; /* time of the next poll */
    uint32_t followers, kept;
    struct happening_list items; /* oldest first */
    struct resource any;         /* woken by new events */
};

void happenings_init(struct happenings *n, struct hub *hub);
void happenings_deinit(struct happenings *n); /* no followers may remain */

void happenings_follow(struct happenings *n);
void happenings_leave(struct happenings *n);

kith_time happenings_deadline(const struct happenings *n);
/* Polls the peer if there are followers and a poll is due. */
void happenings_run(struct happenings *n);
/* Handles a response from the peer. Returns false if it belongs to another request. */
bool happenings_take(struct happenings *n, uint64_t number, enum wire_kind kind,
                     struct bytes payload);

/* The position of the latest event. */
uint64_t happenings_position(const struct happenings *n);
/* Whether all events after `position` are still buffered. */
bool happenings_reaches(const struct happenings *n, uint64_t position);
/* Returns the first event after `position`, or NULL. It is valid until the next event_feed_receive(). */
const struct happening *happenings_after(const struct happenings *n, uint64_t position);

#endif
