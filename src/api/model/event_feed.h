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
    struct ask *ask;   /* NULL: it is not asked yet */
    uint64_t base;     /* positions are above it */
    uint64_t last;     /* the peer's own position of the last one; 0: none yet */
    bool known;        /* where to begin */
    uint64_t asked;    /* the number of the question that is on its way; 0: none is */
    kith_time next_us; /* when the next one is due */
    uint32_t followers, kept;
    struct happening_list items; /* the oldest first */
    struct resource any;         /* changes with each of them */
};

void happenings_init(struct happenings *n, struct hub *hub);
void happenings_deinit(struct happenings *n); /* nobody follows any more */

void happenings_follow(struct happenings *n);
void happenings_leave(struct happenings *n);

kith_time happenings_deadline(const struct happenings *n);
/* Asks the peer, when somebody follows and it is time. */
void happenings_run(struct happenings *n);
/* An answer of the peer. False: to another question. */
bool happenings_take(struct happenings *n, uint64_t number, enum wire_kind kind,
                     struct bytes payload);

/* The position of the last one. */
uint64_t happenings_position(const struct happenings *n);
/* Whether all that happened behind this position is here. */
bool happenings_reaches(const struct happenings *n, uint64_t position);
/* The first behind this position; NULL: none. Borrowed until the next answer. */
const struct happening *happenings_after(const struct happenings *n, uint64_t position);

#endif
